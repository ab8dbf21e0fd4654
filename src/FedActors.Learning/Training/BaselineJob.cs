using System.Numerics.Tensors;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Fits;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Training;

/// <summary>
/// A job as one hospital would run it alone, or all of them together: without differential privacy, without rules for
/// small counts, and without a minimum of patients. It has the inputs that the federation has decided. A regression
/// gets its exact fit.
/// </summary>
public sealed class BaselineJob
{
    private readonly TrainingPlan _job;
    private readonly TrainingPlan _together;
    private readonly CompiledJob _compiled;
    private AnalysisRun? _exactFit;                                             // the same for all patients

    /// <param name="federated">With its inputs decided.</param>
    public BaselineJob(TrainingPlan federated)
    {
        var settings = federated.Context.Settings with
        {
            Privacy = new JobSettings().Privacy,
            MinimumCount = 1,
            SecureAggregation = federated.SecureAggregation with { RingBits = 64 },
        };
        var context = new JobContext(federated.Context.Terms.WithoutStart() with { StartFrom = null }, settings);
        var baseline = federated.Algorithm.ChooseBaseline(federated);
        var selects = federated.Evaluation.Selects;
        var evaluation = baseline.Evaluation with { ByHospitals = selects, MinimumPatients = 1 };
        var algorithm = federated.Model.IsNetwork && federated.HasNoise
            ? new FedAvgSettings().WithNetworkDefaults().WithNetworkLearningRate(federated.Model)
            : baseline.Algorithm;
        _job = new TrainingPlan(context, federated.Model, algorithm, evaluation);
        // A private network is compared with the default training that it would have without differential privacy.
        _together = _job.Model.IsNetwork ? TrainingAlgorithm.WithNetworkDefault(_job) : _job;
        _compiled = context.Compile();
        MayStopEarly = baseline.MayStopEarly;
        StandardizesInputs = federated.Algorithm.EstimatesInputs && federated.Model.IsBuiltIn || HasProbeFeatures;
    }

    /// <summary>The model as a trainer gets it.</summary>
    public ITableModel Model => _job;

    /// <summary>Whether each baseline standardises its inputs. <c>dp-auto</c> has only their declared ranges,
    /// and the features of a linear probe are not scaled at all.</summary>
    public bool StandardizesInputs { get; }

    /// <summary>Whether the model is the regression of a linear probe on images.</summary>
    public bool HasProbeFeatures => _job.Model is { IsBuiltIn: true, Design.Files.IsEmpty: false };

    /// <summary>Whether a fit counts although it has not converged.</summary>
    public bool MayStopEarly { get; }

    /// <summary>Whether hospitals that train together get the model of their pooled rows.</summary>
    public bool IsExact => _job.Algorithm.IsExact;

    /// <summary>The steps of the analysis <c>train</c> that give the weights.</summary>
    /// <param name="rows">The number of training rows.</param>
    /// <param name="isFederated">Whether several hospitals train together.</param>
    public AnalysisRun Open(int rows, bool isFederated = false)
    {
        if (IsExact)
            return _exactFit ??= AnalysisRun.Open(_compiled, _ => new TrainedRegression(_job, _ => _job));
        var plan = (isFederated ? _together : _job) with { Patients = rows };
        return AnalysisRun.Open(_compiled, _ => plan.Algorithm.CreateTraining(plan, _ => plan));
    }

    /// <summary>Creates the built-in trainer for these patients. It evaluates on all test patients of the
    /// simulation.</summary>
    /// <param name="sample">The rows of all who train together.</param>
    public ITrainer CreateTrainer(HospitalData hospital, FederatedData federation, PatientTable sample)
    {
        if (!IsExact && _job.Evaluation.Selects)
            return new TabularTrainer(
                new HospitalRecords(
                    hospital.Hospital, hospital.TrainRecords!, PatientRecords.All(federation.TestRecords))
                {
                    Validation = hospital.ValidationRecords!,
                });
        if (!StandardizesInputs)
            return new TabularTrainer(hospital.Train, federation.Test);
        var (centres, scales) = ComputeColumnScales(sample);
        return new TabularTrainer(Standardise(hospital.Train), Standardise(federation.Test));

        PatientTable Standardise(PatientTable rows) =>
            ScaleTarget(rows.Rescale(centres, scales, weights: null, offsets: null), federation);
    }

    // Gradient steps need a number of about the size 1. All models get the same scale, so that they can be averaged.
    private PatientTable ScaleTarget(PatientTable rows, FederatedData federation)
    {
        if (IsExact || _job.Model.Outcome != OutcomeKind.Real)
            return rows;
        double[] labels = [.. federation.Hospitals.SelectMany(data => data.Train.Labels.ToArray())];
        var centre = labels.Average();
        var scale = labels.Min() == labels.Max() ? 1 : TensorPrimitives.StdDev<double>(labels);
        var scaled = Array.ConvertAll(rows.Labels.ToArray(), label => (label - centre) / scale);
        var outcomes = Outcomes.Real(scaled, rows.Outcomes.Unit * scale);
        var patients = rows.UnitOfRow.IsEmpty ? null : rows.UnitOfRow.ToArray();
        return new PatientTable(rows.FeatureNames, [.. rows.Values], outcomes, patients);
    }

    // A constant input must become exactly 0. The fit would refuse the rounding error of its mean as too small.
    private static ColumnScales ComputeColumnScales(PatientTable rows)
    {
        var columnScales = ColumnScales.Identity(rows.Features);
        foreach (var column in Enumerable.Range(0, rows.Features))
        {
            double[] values = [.. Enumerable.Range(0, rows.Rows).Select(row => rows.Row(row)[column])];
            var isConstant = values.Min() == values.Max();
            columnScales.Centres[column] = isConstant ? values[0] : values.Average();
            columnScales.Scales[column] = isConstant ? 1 : TensorPrimitives.StdDev<double>(values);
        }
        return columnScales;
    }
}
