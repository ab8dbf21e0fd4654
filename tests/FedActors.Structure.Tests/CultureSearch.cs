using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;

namespace FedActors.Structure.Tests;

/// <summary>
/// Finds code that depends on the current culture, where the SDK's analyzers do not look: in interpolated strings,
/// default comparers, regular expressions and Razor pages.
/// </summary>
/// <remarks>An integer without a format is allowed, because only its minus sign differs between cultures.</remarks>
internal static class CultureSearch
{
    private static readonly HashSet<string> FormattedTypes =
        ["Double", "Single", "Half", "Decimal", "DateTime", "DateTimeOffset", "DateOnly", "TimeOnly", "IFormattable"];

    private static readonly HashSet<string> WritingMethods =
    [
        "ToString", "Append", "AppendJoin", "Join", "Concat", "Write", "WriteLine", "AddContent", "AddAttribute",
    ];

    private static readonly HashSet<string> WritingTypes =
        ["String", "StringBuilder", "TextWriter", "StreamWriter", "StringWriter", "RenderTreeBuilder"];

    private static readonly HashSet<string> SortingMethods =
    [
        "Order", "OrderDescending", "OrderBy", "OrderByDescending", "ThenBy", "ThenByDescending", "Min", "Max", "MinBy",
        "MaxBy", "Sort", "BinarySearch", "CompareTo", "SequenceCompareTo",
    ];

    private static readonly Regex BannedMember = new(
        @"^(CultureInfo\.(DefaultThread)?Current|StringCompar(er|ison)\.(Current|Invariant)Culture|String\.Normalize)");

    public static IEnumerable<(SyntaxNode Code, string Advice)> Find(Compilation compilation) =>
        from file in compilation.SyntaxTrees.AsParallel().AsOrdered()
        where !file.FilePath.EndsWith("RegexGenerator.g.cs", StringComparison.Ordinal)
        from operation in ListOperations(compilation.GetSemanticModel(file))
        let advice = Check(operation)
        where advice is not null
        select (operation.Syntax, advice);

    private static IEnumerable<IOperation> ListOperations(SemanticModel model) =>
        from node in model.SyntaxTree.GetRoot().DescendantNodes()
        where node is BaseMethodDeclarationSyntax or AccessorDeclarationSyntax or ArrowExpressionClauseSyntax
            or EqualsValueClauseSyntax or TypeDeclarationSyntax or CompilationUnitSyntax
        let body = model.GetOperation(node)
        where body is { Parent: null }
        from operation in body.DescendantsAndSelf()
        select operation;

    private static string? Check(IOperation operation)
    {
        if (FormatsByCulture(operation))
            return "Use Invariant($\"...\"), NumberText or CultureInfo.InvariantCulture.";
        if (SortsByCulture(operation))
            return "Pass StringComparer.Ordinal.";
        if (IgnoresCaseByCulture(operation))
            return "Pass RegexOptions.CultureInvariant.";
        if (UsesBannedMember(operation))
            return "Do not read or set the culture, and compare text by its code points.";
        return null;
    }

    private static bool FormatsByCulture(IOperation operation) => operation switch
    {
        IInterpolatedStringOperation text => InterpolatesByCulture(text),
        IBinaryOperation { Type.SpecialType: SpecialType.System_String } sum =>
            IsFormatted(TypeOf(sum.LeftOperand)) || IsFormatted(TypeOf(sum.RightOperand)),
        ICompoundAssignmentOperation { Type.SpecialType: SpecialType.System_String } sum =>
            IsFormatted(TypeOf(sum.Value)),
        IInvocationOperation call => !Takes(call.TargetMethod, "IFormatProvider") && ConvertsByCulture(call),
        _ => false,
    };

    private static bool InterpolatesByCulture(IInterpolatedStringOperation text)
    {
        if (text.Syntax is not InterpolatedStringExpressionSyntax syntax)
            return false;
        var isInvariant = HasFormatProvider(text);
        foreach (var hole in syntax.Contents.OfType<InterpolationSyntax>())
        {
            var type = text.SemanticModel!.GetTypeInfo(hole.Expression).Type;
            // A record or a tuple ignores the format provider when it prints its members.
            if (PrintsFormattedMembers(type))
                return true;
            var format = hole.FormatClause?.FormatStringToken.Text ?? "";
            var hasPlainDigits = Regex.IsMatch(format, @"^([DdXx]\d*|0*)$") || type?.Name == nameof(Guid);
            if (!isInvariant && (IsFormatted(type) || !hasPlainDigits))
                return true;
        }
        return false;
    }

    private static bool HasFormatProvider(IOperation text)
    {
        var user = text.Parent;
        while (user is IInterpolatedStringAdditionOperation or IInterpolatedStringHandlerCreationOperation)
            user = user.Parent;
        if (user is IArgumentOperation { Parent: IInvocationOperation call })
            return Takes(call.TargetMethod, "IFormatProvider");
        return user is IConversionOperation { Type.Name: nameof(FormattableString) };
    }

    private static bool ConvertsByCulture(IInvocationOperation call)
    {
        var method = call.TargetMethod;
        if (method.Name is "Parse" or "TryParse" or "TryFormat")
            return method.ContainingType.GetMembers(method.Name).OfType<IMethodSymbol>()
                .Any(other => Takes(other, "IFormatProvider")) && IsNumberOrTime(method.ContainingType);
        if (!WritingMethods.Contains(method.Name))
            return false;
        if (method.Name == "ToString")
            return IsFormatted(TypeOf(call.Instance));
        if (!WritingTypes.Contains(method.ContainingType.Name))
            return false;
        return method.TypeArguments.Any(IsFormatted) || call.Arguments.SelectMany(ListValues).Any(IsFormatted);
    }

    private static IEnumerable<ITypeSymbol?> ListValues(IArgumentOperation argument)
    {
        if (Unwrap(argument.Value) is ICollectionExpressionOperation values)
            return values.Elements.Select(TypeOf);
        return [TypeOf(argument.Value)];
    }

    private static bool SortsByCulture(IOperation operation) => operation switch
    {
        IInvocationOperation call => !HasComparer(call.Arguments) && ContainsText(FindSortKey(call)),
        IObjectCreationOperation creation => IsSortedByText(creation.Type) && !HasComparer(creation.Arguments),
        ICollectionExpressionOperation collection => IsSortedByText(collection.Type),
        IMemberReferenceOperation { Member: { Name: "Empty" or "Default" } member } reference =>
            IsSortedByText(member.ContainingType) && reference.Parent is not IInvocationOperation
            {
                TargetMethod.Name: "WithComparer" or "WithComparers",
            },
        _ => false,
    };

    private static ITypeSymbol? FindSortKey(IInvocationOperation call)
    {
        var method = call.TargetMethod;
        if (method.ContainingType.Name.StartsWith("ImmutableSorted", StringComparison.Ordinal) && method.IsStatic)
            return method.TypeArguments.Length == 3 ? method.TypeArguments[1] : method.TypeArguments.FirstOrDefault();
        if (!SortingMethods.Contains(method.Name) || !IsFromBaseLibrary(method))
            return null;
        return method.Name switch
        {
            "CompareTo" => method.ContainingType,
            "Min" or "Max" => method.ReturnType,
            "Sort" or "BinarySearch" => method.TypeArguments.Concat(method.ContainingType.TypeArguments).First(),
            _ => method.TypeArguments.Last(),
        };
    }

    private static bool IgnoresCaseByCulture(IOperation operation)
    {
        var method = (operation as IInvocationOperation)?.TargetMethod
            ?? (operation as IObjectCreationOperation)?.Constructor;
        if (method?.ContainingType.Name != nameof(Regex) || !method.Parameters.Any(one => one.Name == "pattern"))
            return false;
        // A pattern can come from anywhere, and can turn on the option itself.
        return !operation.Syntax.ToString().Contains(nameof(RegexOptions.CultureInvariant), StringComparison.Ordinal);
    }

    private static bool UsesBannedMember(IOperation operation)
    {
        var member = (operation as IMemberReferenceOperation)?.Member
            ?? (operation as IInvocationOperation)?.TargetMethod;
        return member is not null && BannedMember.IsMatch($"{member.ContainingType?.Name}.{member.Name}");
    }

    private static bool IsFormatted(ITypeSymbol? type)
    {
        if (type is INamedTypeSymbol { Name: nameof(Nullable) } nullable)
            return IsFormatted(nullable.TypeArguments[0]);
        if (type is ITypeParameterSymbol parameter)
            return parameter.ConstraintTypes.Any(constraint => constraint.Name == "INumber");
        return type is not null && (FormattedTypes.Contains(type.Name) || PrintsFormattedMembers(type));
    }

    private static bool PrintsFormattedMembers(ITypeSymbol? type)
    {
        if (type is INamedTypeSymbol { IsTupleType: true } tuple)
            return tuple.TupleElements.Any(element => IsFormatted(element.Type));
        if (type is not { IsRecord: true } || !type.GetMembers("ToString").Any(IsGenerated))
            return false;
        return type.GetMembers().OfType<IPropertySymbol>()
            .Any(property => !property.IsStatic && FormattedTypes.Contains(property.Type.Name));
    }

    private static bool IsGenerated(ISymbol member) =>
        member.IsImplicitlyDeclared
        || member.GetAttributes().Any(attribute => attribute.AttributeClass?.Name == "CompilerGeneratedAttribute");

    private static bool IsNumberOrTime(ITypeSymbol type) =>
        IsFormatted(type) || type.Name == nameof(TimeSpan) || type.AllInterfaces.Any(one => one.Name == "INumber");

    private static bool IsSortedByText(ITypeSymbol? type) =>
        type is INamedTypeSymbol { TypeArguments: [var key, ..] } && ContainsText(key)
        && (type.Name.Contains("Sorted", StringComparison.Ordinal) || type.Name == "Comparer");

    private static bool ContainsText(ITypeSymbol? type)
    {
        if (type is INamedTypeSymbol { IsTupleType: true } tuple)
            return tuple.TupleElements.Any(element => ContainsText(element.Type));
        return type?.SpecialType is SpecialType.System_String or SpecialType.System_Object;
    }

    private static bool HasComparer(IEnumerable<IArgumentOperation> arguments) =>
        arguments.Any(argument => argument.Parameter?.Type.Name is "IComparer" or "Comparison"
            && argument.ArgumentKind == ArgumentKind.Explicit);

    private static bool Takes(IMethodSymbol method, string type) =>
        method.Parameters.Any(parameter => parameter.Type.Name == type);

    private static bool IsFromBaseLibrary(ISymbol symbol) =>
        symbol.ContainingAssembly.Name.StartsWith("System", StringComparison.Ordinal);

    private static ITypeSymbol? TypeOf(IOperation? value) => Unwrap(value)?.Type;

    private static IOperation? Unwrap(IOperation? value) =>
        value is IConversionOperation { IsImplicit: true } conversion ? Unwrap(conversion.Operand) : value;
}
