using Microsoft.Playwright;

namespace FedActors.EndToEnd.Tests.Consoles;

/// <summary>The reports of a simulated study, on a phone, on a desk and on paper.</summary>
[Category(Needs.Browser)]
public sealed class LegibleReportTests
{
    private const int Phone = 390, Desk = 1280, A4 = 718;

    // In pixels, after the figure has shrunk to fit.
    private const string SmallestText = """
        Math.min(13, ...[...document.querySelectorAll('svg.plot')].filter(svg => svg.checkVisibility())
            .map(svg => parseFloat(getComputedStyle(svg.querySelector('text')).fontSize) * svg.getScreenCTM().a))
        """;

    // Row labels and main figures that are out of view when their table is scrolled to either end.
    private const string LostCells = """
        [...document.querySelectorAll('.wide')].filter(box => box.checkVisibility())
          .flatMap(box => [0, 1e4].flatMap(to => {
            box.scrollLeft = to;
            const { left, right } = box.getBoundingClientRect();
            return [...box.querySelectorAll(to ? 'tbody th' : 'tbody th, .pinned')].filter(cell =>
                cell.getBoundingClientRect().left < left - 1 || cell.getBoundingClientRect().right > right + 1);
        })).map(cell => cell.innerText)
        """;

    private const string CutTables =
        "[...document.querySelectorAll('.wide')].filter(box => box.scrollWidth > box.clientWidth + 1).length";

    private static readonly Dictionary<string, string> Jobs = new()
    {
        ["table"] = "analysis = describe, target = size",
        ["curves"] = "analysis = survival, formula = \"Surv(days, died) ~ size\"",
        ["cox"] = "analysis = regression, family = cox, formula = \"Surv(days, died) ~ treated + age + size\", "
            + "effects = treated, subgroups = [size]",
        ["model"] = "target = died, inputs = [age, size, treated], privacy.epsilon = 3",
    };

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task Figures_keep_their_text_and_tables_their_labels()
    {
        await using var browser = await Chromium.StartAsync();
        var page = await browser.OpenAsync(Simulate());
        foreach (var job in Jobs.Keys)
        {
            await page.Locator($"#job-{job} h2 a").ClickAsync();
            if (job == "cox")
                await browser.InspectAsync(page, "report");
            foreach (var (width, media) in new[] { (A4, Media.Print), (Desk, Media.Screen), (Phone, Media.Screen) })
            {
                await page.SetViewportSizeAsync(width, 800);
                await page.EmulateMediaAsync(new() { Media = media });
                var where = $"{job} at {width}";
                Assert.That(await page.EvaluateAsync<double>(SmallestText), Is.AtLeast(10), where);
                Assert.That(await page.EvaluateAsync<string[]>(LostCells), Is.Empty, where);
                Assert.That(width == Phone ? 0 : await page.EvaluateAsync<int>(CutTables), Is.Zero, where);
            }
            if (job == "model")
                await InspectModelAsync(page);
            await page.GetByText("All reports of the study").ClickAsync();
        }
    }

    private static async Task InspectModelAsync(IPage page)
    {
        Assert.That(await page.Locator("#comparison thead").First.InnerTextAsync(), Does.Contain("Log loss"));
        var used = await page.Locator("#patients tr", new() { HasText = "Used" }).Locator("td").InnerTextAsync();
        Assert.That(await page.Locator("header").InnerTextAsync(), Does.Contain($"together on {used} patients"));
        Assert.That(await page.Locator("#patients").InnerTextAsync(),
            Does.Match(@"(?s)Tumour size \(mm\).*<=20.*20-50.*>50"));

        await page.EmulateMediaAsync(new() { Media = Media.Print });
        Assert.That(await page.Locator("details table").First.EvaluateAsync<bool>("table => table.checkVisibility()"));
        await page.EmulateMediaAsync(new() { Media = Media.Screen });
    }

    private Uri Simulate()
    {
        const string Columns = "'h' || pid % 4 AS hospital, age, size, hormon AS treated, dtime AS days, death AS died";
        var table = Path.Combine(Checkout.Root, "samples", "cancer-prognosis", "rotterdam.csv");
        foreach (var (name, keys) in Jobs)
        {
            File.WriteAllText(Path.Combine(_folder, $"{name}.conf"), $$"""
                job {
                  name = {{name}}, {{keys}}
                  dictionary {
                    age { type = number, label = "Age at surgery", unit = years, minimum = 18, maximum = 100, step = 1 }
                    size { type = category, label = "Tumour size (mm)", values = ["<=20", "20-50", ">50"] }
                    treated { type = boolean, label = "Adjuvant hormone therapy after the first operation" }
                    days { type = number, label = "Follow-up", unit = days, minimum = 0, maximum = 8000, step = 1 }
                    died { type = boolean, label = Death }
                  }
                  data.query = "SELECT {{Columns}} FROM '{{table}}'"
                }
                """);
        }
        var study = Path.Combine(_folder, "study.conf");
        File.WriteAllText(study, $$"""
            study {
              name = legible, purpose = "Are the reports legible?", ends = 2099-12-31, people = [researcher]
              hospitals = [h0, h1, h2, h3], dataset = tumours, columns = [age, size, treated, days, died]
              jobs = [{{string.Join(", ", Jobs.Keys.Select(name => $"{name}.conf"))}}]
            }
            """);
        var (exitCode, _, error) = Fedactors.RunHere("simulate", study, "--out", Path.Combine(_folder, "out"));
        Assert.That(exitCode, Is.Zero, error);
        return new Uri(Path.Combine(_folder, "out", "study.html"));
    }
}
