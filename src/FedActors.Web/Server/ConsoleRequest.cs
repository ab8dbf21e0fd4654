using System.Security.Cryptography;
using System.Text;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Reports;
using FedActors.Reports.Layout;
using FedActors.Reports.Sections;
using FedActors.Tables.Patients;
using FedActors.Web.Components;
using Microsoft.AspNetCore.Antiforgery;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;

namespace FedActors.Web.Server;

/// <summary>One request to a console. A handler takes it as a parameter, and returns one of its answers.</summary>
public sealed class ConsoleRequest(HttpContext context)
{
    private const int MaxReasonLength = 1000;
    private const string AllKey = "all";

    // A report has its style in the page, and no script.
    private static readonly string ReportPolicy = "default-src 'none'; frame-ancestors 'none'; base-uri 'none'; "
        + "form-action 'none'; style-src 'sha256-"
        + $"{Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(EmbeddedFiles.Read("report.css"))))}'";

    public static Fault UnknownPage { get; } = new(
        ConsoleFaults.PageUnknown, "There is no such page.", "", "Check the address, or start from the home page.");

    /// <summary>The name of the person who has logged in.</summary>
    public string Person => context.User.Identity!.Name!;

    public CancellationToken CancellationToken => context.RequestAborted;

    /// <summary>ASP.NET calls this for a handler's parameter.</summary>
    public static ValueTask<ConsoleRequest?> BindAsync(HttpContext context) => new(new ConsoleRequest(context));

    /// <summary>A field of the form; empty if it is not there.</summary>
    public string ReadField(string field) => $"{context.Request.Form[field]}".Trim();

    /// <exception cref="FaultException">The form gives no reason, or a very long one.</exception>
    public string ReadReason() => ReadField("reason") is { Length: > 0 and <= MaxReasonLength } reason
        ? reason
        : throw new FaultException(new Fault(InputFaults.Usage, "The reason is empty or too long.", "",
            Invariant($"Go back and enter 1 to {MaxReasonLength:#,0} characters.")));

    public IResult Show<TPage>(string title, object view, int status = StatusCodes.Status200OK)
    {
        var services = context.RequestServices;
        var console = services.GetRequiredService<IConsole>();
        var frame = new PageFrame(console.Site, title, typeof(TPage), view, $"{context.Request.PathBase}/",
            services.GetRequiredService<TimeProvider>().GetUtcNow());
        if (context.User.Identity?.IsAuthenticated == true)
        {
            var path = context.Request.Path.ToUriComponent().TrimStart('/');
            frame = frame with
            {
                Person = Person,
                Menu = console.Menu,
                Section = $"{context.Request.Path}/".Split('/')[1],
                FormToken = services.GetRequiredService<IAntiforgery>().GetAndStoreTokens(context).RequestToken!,
                Alarm = console.Alarm,
                Footnote = console.Footnote,
                Path = path,
                MaxItems = context.Request.Query.ContainsKey(AllKey) ? int.MaxValue : PageFrame.UsualItems,
                PathOfAll = $"./{path}{context.Request.QueryString.Add(AllKey, "true")}",
                Confirmation = new Confirmations(context).Take(),
                Retries = status == StatusCodes.Status503ServiceUnavailable
                    && HttpMethods.IsGet(context.Request.Method),
                FormPage = context.Features.Get<IFormFeature>()?.Form?["page"],
            };
        }
        return SendHtml(PageRenderer.Render<Shell>(frame), status);
    }

    public IResult ShowReport(JobResult result, DataDescription? data = null)
    {
        var report = PageRenderer.Render(new ReportView(result, data ?? DataDescription.None));
        context.Response.Headers.ContentSecurityPolicy = ReportPolicy;
        return SendHtml(report, StatusCodes.Status200OK);
    }

    /// <summary>Redirects after a form post, so that reloading the next page does not post the form again.</summary>
    /// <param name="path">Relative to the console's root, and already escaped.</param>
    /// <param name="confirmation">What the form has done. The next page shows it once.</param>
    public IResult RedirectTo(string path, string? confirmation = null)
    {
        if (confirmation is not null)
            new Confirmations(context).Keep(confirmation);
        return Results.LocalRedirect($"{context.Request.PathBase}/{path}");
    }

    internal Task WriteErrorPageAsync(FaultException refused)
    {
        var number = refused.Faults[0].Number;
        var (title, status) = refused switch
        {
            _ when number == ConsoleFaults.LoginNeeded => ("You are not logged in", StatusCodes.Status401Unauthorized),
            _ when number == ConsoleFaults.PageUnknown => ("Not found", StatusCodes.Status404NotFound),
            { ExitCode: ExitCode.CannotConnect } => ("The hub is unreachable", StatusCodes.Status503ServiceUnavailable),
            { ExitCode: ExitCode.NotReady } => ("Not ready yet", StatusCodes.Status503ServiceUnavailable),
            { ExitCode: ExitCode.Refused } => ("Refused", StatusCodes.Status403Forbidden),
            { ExitCode: ExitCode.BadInput } => ("That did not work", StatusCodes.Status400BadRequest),
            _ => ("That did not work", StatusCodes.Status500InternalServerError),
        };
        return Show<Problem>(title, refused.Faults, status).ExecuteAsync(context);
    }

    private static IResult SendHtml(string html, int status) =>
        Results.Text(html, "text/html; charset=utf-8", statusCode: status);
}
