namespace FedActors.Simulation.Results;

/// <summary>The style of the report. The colours of data are from the palette of Okabe and Ito (2008), which
/// colour-blind readers can tell apart. Light and dark screens have their own shades, and paper has the light
/// ones.</summary>
internal static class ReportStyle
{
    /// <summary>A page that needs no other file.</summary>
    /// <param name="title">The name of the browser's window.</param>
    public static string Page(string title, Html content) => Html.Of($"""
        <!doctype html>
        <html lang="en">
        <head>
        <meta charset="utf-8">
        <meta name="viewport" content="width=device-width, initial-scale=1">
        <meta name="color-scheme" content="light dark">
        <title>{title}</title>
        <style>{new Html(Css)}</style>
        </head>
        <body>
        <main>
        {content}
        </main>
        </body>
        </html>

        """).Markup.Replace(" %", "\u00a0%").Replace("&lt; ", "&lt;\u00a0");     // signs stay on their number's line

    private const string Css = """
        :root {
          --paper: #ffffff; --soft: #f4f6f8; --ink: #1c2733; --quiet: #5a6775; --line: #dde3e9; --focus: #e6f0f8;
          --federated: #0067a5; --pooled: #00785a; --alone: #b8500a; --ensemble: #8a4a7d;
        }
        @media screen and (prefers-color-scheme: dark) {
          :root {
            --paper: #14191f; --soft: #1d242c; --ink: #e4e9ee; --quiet: #9dabb8; --line: #313b46; --focus: #1c3242;
            --federated: #62b4ec; --pooled: #45c29b; --alone: #f0a05c; --ensemble: #d59bc6;
          }
        }
        * { box-sizing: border-box; }
        body { margin: 0; background: var(--paper); color: var(--ink); font: 1.06rem/1.6 system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; }
        main { max-width: 62rem; margin: 0 auto; padding: 3rem 1.5rem 5rem; }
        p, ul, dl { max-width: 44rem; }
        h1 { font-size: 1.25rem; font-weight: 600; line-height: 1.3; color: var(--quiet); margin: 0 0 1.2rem; }
        h2 { font-size: 1.6rem; font-weight: 650; line-height: 1.25; letter-spacing: -.01em; margin: 0 0 .8rem; }
        h3 { font-size: 1.08rem; line-height: 1.35; margin: 2.2rem 0 .4rem; }
        section { margin-top: 3.2rem; padding-top: 2.4rem; border-top: 1px solid var(--line); }
        a { color: var(--federated); }
        .answer { max-width: 46rem; font-size: 2.05rem; font-weight: 400; line-height: 1.28; letter-spacing: -.015em; margin: 0 0 2rem; }
        .answer strong { font-weight: 700; color: var(--federated); }
        .tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(13rem, 1fr)); gap: 1rem; margin: 0 0 2rem; }
        .tiles div { background: var(--soft); border-radius: .6rem; padding: .9rem 1.1rem 1rem; }
        .tiles span, .tiles b, .tiles small { display: block; }
        .tiles span { font-size: .92rem; color: var(--quiet); }
        .tiles b { font-size: 1.75rem; font-weight: 650; line-height: 1.35; font-variant-numeric: tabular-nums; }
        .tiles small { font-size: .86rem; color: var(--quiet); }
        nav { display: flex; flex-wrap: wrap; gap: .3rem 1.4rem; margin-top: 1.8rem; }
        nav a { text-decoration: none; }
        nav a:hover { text-decoration: underline; }
        .small, figcaption, caption { font-size: .92rem; line-height: 1.5; color: var(--quiet); }
        .note { background: var(--soft); border-left: 4px solid var(--alone); border-radius: .2rem; padding: .7rem 1rem; }
        /* A shadow at the right edge shows that a table goes on. */
        .wide {
          overflow-x: auto; margin: 1.2rem 0;
          background: linear-gradient(var(--paper), var(--paper)) right / 1.2rem 100% no-repeat local,
            linear-gradient(to left, color-mix(in srgb, var(--quiet) 35%, transparent), transparent) right / 1.2rem 100% no-repeat;
        }
        table { border-collapse: collapse; font-size: .94rem; line-height: 1.4; font-variant-numeric: tabular-nums; }
        caption { text-align: left; padding-bottom: .6rem; }
        th, td { padding: .5rem .62rem; text-align: right; vertical-align: middle; border-bottom: 1px solid var(--line); }
        th:first-child, td:first-child { text-align: left; padding-left: .5rem; }
        .words, .facts td, .facts th { text-align: left; }
        .words { min-width: 13rem; }
        thead th { vertical-align: bottom; font-weight: 600; font-size: .86rem; line-height: 1.3; color: var(--quiet); border-bottom: 1px solid var(--quiet); }
        tbody th { font-weight: 400; min-width: 7rem; overflow-wrap: anywhere; }
        .facts td { overflow-wrap: anywhere; }
        tbody + tbody tr:first-child > * { border-top: 1px solid var(--quiet); }
        td b { font-weight: 600; }
        .ends { display: block; font-size: .84rem; color: var(--quiet); white-space: nowrap; }
        tr.federated > * { background: var(--focus); }
        tr.federated th { font-weight: 650; }
        tr.mean th { font-style: italic; }
        tr.part th { padding-left: 1.6rem; color: var(--quiet); }
        .patients { font-size: .86rem; }
        .patients th, .patients td { padding: .28rem .6rem; white-space: nowrap; }
        .patients tbody th { min-width: 9rem; white-space: normal; }
        .patients thead th { white-space: normal; overflow-wrap: anywhere; }
        .patients td:nth-child(2) { font-weight: 600; }
        .described th.drawn { padding-bottom: .4rem; }
        .described td.drawn svg { background: linear-gradient(var(--line), var(--line)) 50% / 88% 1px no-repeat; }
        .described td { white-space: nowrap; }
        .key { display: inline-block; width: .6rem; height: .6rem; border-radius: 50%; margin-right: .35rem; }
        .key.federated { background: var(--federated); }
        .key.alone { background: var(--alone); }
        .key.pooled { background: var(--pooled); }
        .key.ensemble { background: var(--ensemble); }
        td.hit { background: var(--focus); font-weight: 600; }
        .drawn { padding: 0 .4rem; }
        .drawn svg { display: block; width: 200px; height: 24px; }
        th.drawn svg { height: 16px; font-weight: 400; }
        figure { margin: 1.4rem 0; break-inside: avoid; }
        figure.one, .pair figure:only-child { max-width: 34rem; }
        .images { display: flex; flex-wrap: wrap; gap: 1rem 1.4rem; }
        .images figure { margin: 0; width: min-content; overflow-wrap: anywhere; }
        .images span { display: flex; gap: 2px; }
        .images img { width: 6.4rem; height: 6.4rem; object-fit: contain; background: #000; }
        .images img:only-child { width: 12.9rem; height: 12.9rem; }
        .pair { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 24rem), 1fr)); gap: 1rem 2.5rem; }
        svg { overflow: visible; }
        svg.plot { display: block; width: 100%; height: auto; }
        svg text { font-size: 13px; fill: var(--quiet); }
        svg.plot text { paint-order: stroke; stroke: var(--paper); stroke-width: 3px; }
        svg .name { font-weight: 600; }
        svg .middle { text-anchor: middle; }
        svg .end { text-anchor: end; }
        .grid, .axis, .line, .bar, .mark { fill: none; }
        .half { stroke: var(--quiet); stroke-width: 10; opacity: .4; }
        .grid { stroke: var(--line); }
        .axis, .mark { stroke: var(--quiet); }
        .mark { stroke-dasharray: 2 3; }
        .line { stroke-width: 2.4; stroke-linejoin: round; }
        .bar { stroke-width: 2; opacity: .75; }
        .line.guess { stroke: var(--quiet); stroke-width: 1.4; stroke-dasharray: 5 5; }
        .line.pooled, .line.middle-risk { stroke-dasharray: 8 4; }
        .line.alone { stroke-dasharray: 2 4; }
        .line.federated, .bar.federated { stroke: var(--federated); }
        .line.pooled, .bar.pooled, .line.low { stroke: var(--pooled); }
        .line.alone, .bar.alone, .line.high { stroke: var(--alone); }
        .bar.ensemble, .line.middle-risk { stroke: var(--ensemble); }
        .dot.federated, text.federated { fill: var(--federated); }
        .dot.pooled, text.pooled, text.low { fill: var(--pooled); }
        .dot.alone, text.alone, text.high { fill: var(--alone); }
        .dot.ensemble, text.middle-risk { fill: var(--ensemble); }
        details { margin: 1.2rem 0; }
        summary { cursor: pointer; color: var(--federated); }
        pre { background: var(--soft); border-radius: .4rem; padding: .8rem 1rem; white-space: pre-wrap; overflow-wrap: anywhere; font-size: .9rem; }
        code { overflow-wrap: anywhere; }
        dt { font-weight: 600; margin-top: .8rem; }
        dd { margin: 0; }
        @media screen and (min-width: 66rem) {
          .wide:has(.patients) { margin-right: calc(32rem - min(50vw, 46rem)); }
        }
        @media (max-width: 40rem) {
          body { font-size: 1rem; }
          main { padding: 1.5rem 1rem 3rem; }
          .answer { font-size: 1.55rem; }
          .tiles { grid-template-columns: 1fr; gap: .5rem; }
          .tiles div { display: grid; grid-template-columns: 1fr auto; column-gap: 1rem; align-items: center; padding: .55rem .8rem; }
          .tiles b { grid-area: 1 / 2 / 3 / 3; font-size: 1.35rem; }
          .described { width: 100%; font-size: .86rem; }
          .described th, .described td { padding: .45rem .3rem; }
          .described .ends { font-size: .78rem; }
          .minor, .picture, .drawn, .described .key { display: none; }
          .words { min-width: 8rem; }
          section { margin-top: 2.2rem; padding-top: 1.6rem; }
          table { font-size: .86rem; }
          th, td { padding: .45rem .3rem; }
          tbody th { min-width: 5.5rem; }
          .ends { font-size: .74rem; }
          th .ends, th.ends { white-space: normal; }
        }
        @media print {
          html { font-size: 11px; }
          main { max-width: none; padding: 0; }
          section { margin-top: 1.6rem; padding-top: 1.2rem; }
          h2, h3 { break-after: avoid; }
          tr { break-inside: avoid; }
          th, td { padding: .35rem .5rem; }
          nav { display: none; }
          .wide { overflow: visible; }
          .pair { grid-template-columns: 1fr 1fr; }
          .drawn svg { width: 130px; }
          .patients { font-size: .74rem; }
          .patients th, .patients td { padding: .2rem .35rem; }
        }
        """;
}
