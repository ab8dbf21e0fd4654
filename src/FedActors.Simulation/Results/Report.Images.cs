namespace FedActors.Simulation.Results;

/// <summary>Held-out images, and what the model says about them.</summary>
internal sealed partial class Report
{
    private Html Images()
    {
        if (extras.Images.IsEmpty || extras.HeldOut is not { } heldOut)
            return Html.Empty;
        var images = extras.Images.ToDictionary(image => image.Row);
        return Html.Of($"""
            <p>These held-out {_words.Case} show where the model is sure, and where it is not. Look for what the wrong ones have in
            common. The number is the probability of “{_words.Positive}”.{(extras.Images[0].Marked.Length > 0
                ? $" Orange marks the parts that speak for “{_words.Positive}”, blue those that speak against it. If the colour lies on a ruler, "
                    + "a label or the edge, do not trust the model."
                : "")}</p>
            <p class="small">These images and their names are patient data. Text that is burnt into an image can
            identify a patient. Check them before you pass this report on.</p>
            {Html.Join(extras.Examples.Where(group => group.Rows.Any(images.ContainsKey)).Select(group => Html.Of($"""
                <h3>{group.Title}</h3>
                <div class="images">{Html.Join(group.Rows.Where(images.ContainsKey).Select(row => Html.Of($"""
                    <figure><span>{Image(images[row].Image)}{Image(images[row].Marked)}</span>
                    <figcaption>Model: {FigureText.Percent(heldOut.Answers.Span[row])}. Truth: {(heldOut.Truth.Labels[row] == 1
                        ? "yes"
                        : "no")}.<br>{images[row].Name}</figcaption></figure>

                    """)))}</div>

                """)))}
            """);

        static Html Image(string file) => file.Length == 0 ? Html.Empty : Html.Of($"""<img src="{file}" alt="">""");
    }
}
