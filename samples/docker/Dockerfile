FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY . /opt/fedactors
# The folder that node.data names in hocon/. A new volume inherits its owner.
RUN mkdir -p /var/lib/fedactors && chown 1654:1654 /var/lib/fedactors
USER 1654:1654
ENV DOTNET_EnableDiagnostics=0
ENTRYPOINT ["dotnet", "/opt/fedactors/fedactors-node.dll"]
CMD ["--config", "/etc/fedactors/node.conf"]
