//  Makes a library load without a version that it does not need
//      A library lists the versions of other libraries that it needs. The system's loader refuses the library if one is
//      missing, unless the entry is marked as weak. This build step sets the mark.
//  Source:   the ELF section .gnu.version_r: Linux Standard Base 5, Core, 10.7.3; flag VER_FLG_WEAK in glibc's elf.h.

using System;
using System.IO;
using System.Text;

/// <summary>Marks the need for one version as weak.</summary>
public sealed class WeakVersion : Microsoft.Build.Utilities.Task
{
    private const uint Needs = 0x6ffffffe;                                      // SHT_GNU_verneed
    private const byte Weak = 2;                                                // VER_FLG_WEAK

    /// <summary>A 64-bit ELF file.</summary>
    [Microsoft.Build.Framework.Required]
    public string File { get; set; } = "";

    [Microsoft.Build.Framework.Required]
    public string Version { get; set; } = "";

    public override bool Execute()
    {
        var library = System.IO.File.ReadAllBytes(File);
        if (!Mark(library, Version))
            return true;
        // The file can be a hard link to the one in NuGet's cache. So it is replaced, not changed. With the same
        // time, the next build does not copy it again.
        var time = System.IO.File.GetLastWriteTimeUtc(File);
        System.IO.File.Delete(File);
        System.IO.File.WriteAllBytes(File, library);
        System.IO.File.SetLastWriteTimeUtc(File, time);
        return true;
    }

    /// <returns>Whether this changed the library.</returns>
    public static bool Mark(byte[] library, string version)
    {
        var (sections, size, count) = (
            (int)BitConverter.ToUInt64(library, 40), BitConverter.ToUInt16(library, 58),
            BitConverter.ToUInt16(library, 60));
        var hasChanged = false;
        for (var i = 0; i < count; i++)
        {
            var section = sections + i * size;
            if (BitConverter.ToUInt32(library, section + 4) != Needs)
                continue;
            var names = OffsetOf(sections + (int)BitConverter.ToUInt32(library, section + 40) * size);
            var file = OffsetOf(section);
            for (var left = BitConverter.ToUInt32(library, section + 44); left > 0; left--)
            {
                var need = file + (int)BitConverter.ToUInt32(library, file + 8);
                for (var needs = BitConverter.ToUInt16(library, file + 2); needs > 0; needs--)
                {
                    var name = names + (int)BitConverter.ToUInt32(library, need + 8);
                    var text = Encoding.ASCII.GetString(library, name, Array.IndexOf(library, (byte)0, name) - name);
                    if (text == version && (library[need + 4] & Weak) == 0)
                    {
                        library[need + 4] |= Weak;
                        hasChanged = true;
                    }
                    need += (int)BitConverter.ToUInt32(library, need + 12);
                }
                file += (int)BitConverter.ToUInt32(library, file + 12);
            }
        }
        return hasChanged;

        int OffsetOf(int section) => (int)BitConverter.ToUInt64(library, section + 24);
    }
}
