# The image of a hub or a hospital. Its context is a folder with the archive for Linux. See docs/deploy/containers.md.
#   docker build --file Dockerfile --tag fedactors:6.0.0 artifacts/packages
# BASE can be any image of Debian 12 or later, or of Ubuntu 22.04 or later.
ARG BASE=docker.io/library/debian:12-slim
FROM $BASE
ARG VERSION=6.0.0
ARG SYSTEM=linux-x64

RUN apt-get update \
    && apt-get install --yes --no-install-recommends bubblewrap ca-certificates libstdc++6 openssl \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 1654 --user-group --home-dir /var/lib/fedactors fedactors \
    && install --directory --owner fedactors --group fedactors --mode 700 /var/lib/fedactors
ADD fedactors-$VERSION-$SYSTEM.tar.gz /opt/
RUN ln --symbolic /opt/fedactors-$VERSION-$SYSTEM /opt/fedactors

ENV PATH=/opt/fedactors/bin:/usr/local/bin:/usr/sbin:/usr/bin:/bin DOTNET_EnableDiagnostics=0
LABEL org.opencontainers.image.title=fedactors org.opencontainers.image.version=$VERSION
USER 1654:1654
WORKDIR /var/lib/fedactors
VOLUME /var/lib/fedactors
CMD ["fedactors-node", "--config", "/var/lib/fedactors/node.conf"]
