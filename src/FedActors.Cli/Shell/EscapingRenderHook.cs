using FedActors.Protocol.Text;
using Spectre.Console.Rendering;

namespace FedActors.Cli.Shell;

/// <summary>Does for tables and styled text what <see cref="EscapingWriter"/> does for plain text. The console adds its
/// own colours afterwards.</summary>
internal sealed class EscapingRenderHook : IRenderHook
{
    public IEnumerable<IRenderable> Process(RenderOptions options, IEnumerable<IRenderable> renderables) =>
        renderables.Select(renderable => new Escaped(renderable));

    private sealed class Escaped(IRenderable content) : IRenderable
    {
        public Measurement Measure(RenderOptions options, int maxWidth) => content.Measure(options, maxWidth);

        public IEnumerable<Segment> Render(RenderOptions options, int maxWidth) =>
            content.Render(options, maxWidth).Select(Escape);

        private static Segment Escape(Segment segment)
        {
            var text = UntrustedText.EscapeForTerminal(segment.Text);
            return text == segment.Text ? segment : new Segment(text, segment.Style);
        }
    }
}
