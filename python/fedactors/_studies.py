"""Runs jobs on a DataFrame, or in a study of a federation. docs/research/python-and-r.md is the guide."""

from __future__ import annotations

import copy
import os
import re
import tempfile
import warnings
from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Callable, Union

import numpy as np

from . import _frames, _networks
from ._command import PathLike, call, locate
from ._extras import optional_imports
from ._results import JobWarning, Model, Report, Result, _find_caller
from .networks._inputs import Mask

if TYPE_CHECKING:
    import pandas as pd
    import torch

Settings = Union[Mapping[str, Any], PathLike]
"""The keys of a job, a study or a dictionary, or the path of its file."""


Section = Mapping[str, Any]
"""A section of a job, such as ``{"rounds": 20}``. hocon/reference.conf lists the keys of each."""


class Analyses(ABC):
    """The calls that a simulation and a study share.

    Besides its named parameters, each call accepts any other key of a job, with ``_`` in place of ``-``. It raises
    ``JobError`` if the job is refused or fails, and issues a ``JobWarning`` for each warning.
    """

    _folder: str

    def glm(
        self,
        formula: str,
        family: str = "gaussian",
        *,
        where: str | None = None,
        epsilon: float | None = None,
        privacy: Section | None = None,
        **keys: Any,
    ) -> Result:
        """Fits a generalised linear model.

        :param formula: As in R, such as ``"died ~ arm * age"``.
        :param family: ``gaussian``, ``binomial``, ``poisson``, ``negative-binomial``, ``ordinal`` and others.
        :param where: Selects patients, as in ``"age >= 65 & sex == 'F'"``.
        :param epsilon: The privacy budget. Without it, the job has no differential privacy.
        :param privacy: Further privacy settings, such as ``{"delta": 1e-7}``.
        """
        for key in ("offset", "exposure"):
            if key in keys and np.ndim(keys[key]) > 0:
                column = getattr(keys[key], "name", None) or "days"
                raise TypeError(
                    f"The patients' values cannot be the argument {key}. Name their column in the formula. "
                    f"For a follow-up, write: {formula} + offset(log({column}))"
                )
        return self._ask(
            "regression", keys, family=family, formula=formula, where=where, epsilon=epsilon, privacy=privacy
        )

    def coxph(
        self,
        formula: str,
        *,
        where: str | None = None,
        epsilon: float | None = None,
        privacy: Section | None = None,
        **keys: Any,
    ) -> Result:
        """Fits a Cox model, which is stratified by hospital unless you pass ``hospitals_alike=True``.

        :param formula: As in R, such as ``"Surv(days, died) ~ arm"``.
        :param where: Selects patients, as in ``"age >= 65 & sex == 'F'"``.
        :param epsilon: The privacy budget. Without it, the job has no differential privacy.
        :param privacy: Further privacy settings, such as ``{"delta": 1e-7}``.
        """
        return self.glm(formula, "cox", where=where, epsilon=epsilon, privacy=privacy, **keys)

    def survfit(
        self,
        formula: str,
        times: Sequence[float] | None = None,
        *,
        where: str | None = None,
        epsilon: float | None = None,
        privacy: Section | None = None,
        **keys: Any,
    ) -> Result:
        """Estimates Kaplan-Meier curves and runs the log-rank test.

        :param formula: As in R, such as ``"Surv(days, died) ~ arm"``.
        :param times: The times at which to estimate survival. By default, the job chooses them.
        :param where: Selects patients, as in ``"age >= 65 & sex == 'F'"``.
        :param epsilon: The privacy budget. Without it, the job has no differential privacy.
        :param privacy: Further privacy settings, such as ``{"delta": 1e-7}``.
        """
        return self._ask("survival", keys, formula=formula, times=times, where=where, epsilon=epsilon, privacy=privacy)

    def table_one(
        self,
        inputs: Sequence[str] | None = None,
        by: str | None = None,
        *,
        where: str | None = None,
        epsilon: float | None = None,
        privacy: Section | None = None,
        **keys: Any,
    ) -> Result:
        """Summarises patient characteristics, as in a paper's Table 1.

        :param inputs: The columns to describe. Default: all of them.
        :param by: A column whose groups are described separately.
        :param where: Selects patients, as in ``"age >= 65 & sex == 'F'"``.
        :param epsilon: The privacy budget. Without it, the job has no differential privacy.
        :param privacy: Further privacy settings, such as ``{"delta": 1e-7}``.
        """
        return self._ask("describe", keys, inputs=inputs, by=by, where=where, epsilon=epsilon, privacy=privacy)

    def train(
        self,
        target: str | Mask | Section | Sequence[str] | None,
        model: str | Section | torch.nn.Module = "logistic-regression",
        *,
        inputs: _networks.Inputs | None = None,
        where: str | None = None,
        epsilon: float | None = None,
        privacy: Section | None = None,
        training: Section | None = None,
        evaluation: Section | None = None,
        participation: Section | None = None,
        seed: int | None = None,
        loss: Callable[..., torch.Tensor] | None = None,
        augment: Callable[..., Any] | None = None,
        environment: str | None = None,
        compare: bool | None = None,
        **keys: Any,
    ) -> Result:
        """Trains a model and evaluates it on held-out patients.

        :param target: A column, a ``Mask``, a formula such as ``"died ~ arm * age"``, or for a Cox model
            ``{"time": "days", "event": "died"}``.
        :param model: ``logistic-regression``, ``softmax``, ``linear-regression``, ``cox`` or ``mlp``, the job's whole
            section ``model``, or a ``torch.nn.Module``, which is not modified. See docs/research/pytorch.md.
        :param inputs: The columns and ``Image`` objects that the model reads. A module needs them, whereas a built-in
            model defaults to all other columns.
        :param where: Selects patients, as in ``"age >= 65 & sex == 'F'"``.
        :param epsilon: The privacy budget. Without it, the job has no differential privacy.
        :param privacy: Further privacy settings, such as ``{"delta": 1e-7}``.
        :param training: The algorithm and its settings, such as ``{"algorithm": "fedavg", "rounds": 20}``.
        :param evaluation: How the model is evaluated, such as ``{"threshold": 0.2}``.
        :param participation: How many hospitals a round needs, such as ``{"minimum": 5}``.
        :param seed: Fixes the initial weights and the order of batches, but never the privacy noise.
        :param loss: A module's loss function. The default suits the target.
        :param augment: A module's random data augmentation.
        :param environment: The name of the hospitals' Python environment that runs a module.
        :param compare: Whether a simulation also trains single-hospital and pooled models. Default: as given to
            ``fa.simulation``. A real study never does.
        """
        is_formula = isinstance(target, str) and "~" in target
        return self._comparing(compare)._ask(
            "train",
            keys,
            **{"formula" if is_formula else "target": target},
            model={"kind": model} if isinstance(model, str) else model,
            inputs=inputs,
            where=where,
            epsilon=epsilon,
            privacy=privacy,
            training=training,
            evaluation=evaluation,
            participation=participation,
            seed=seed,
            loss=loss,
            augment=augment,
            environment=environment,
        )

    def validate(
        self,
        model: Model | Section | torch.nn.Module | None = None,
        *,
        target: str | Mask | Section | Sequence[str] | None = None,
        inputs: _networks.Inputs | None = None,
        prediction: str | None = None,
        compare_with: Model | str | None = None,
        where: str | None = None,
        epsilon: float | None = None,
        privacy: Section | None = None,
        **keys: Any,
    ) -> Result:
        """Evaluates a model, or an existing risk score, on all selected patients.

        :param model: A result, the job's whole section ``model``, or your own trained ``torch.nn.Module``.
        :param target: The true outcome, for a module or a score.
        :param inputs: A module's inputs, as in ``train``. It receives table columns unscaled, which you confirm with
            ``unscaled_inputs=True`` if one is a number.
        :param prediction: The column with the score, if you give no model.
        :param compare_with: A second result or score. The table ``model-comparison`` has the paired difference.
        :param where: Selects patients, as in ``"age >= 65 & sex == 'F'"``.
        :param epsilon: The privacy budget. Without it, the job has no differential privacy.
        :param privacy: Further privacy settings, such as ``{"delta": 1e-7}``.
        """
        return self._ask(
            "validate",
            keys,
            model={"from": model.folder} if isinstance(model, Model) else model,
            target=target,
            inputs=inputs,
            prediction=prediction,
            compare_with={"from": compare_with.folder} if isinstance(compare_with, Model) else compare_with,
            where=where,
            epsilon=epsilon,
            privacy=privacy,
        )

    def run(self, job: Settings) -> Result:
        """Runs any job. The job is named after its content, so repeating a call costs nothing."""
        return self._run(_keep(_networks.store(job, self._describe, self._folder)))

    def terms(self, inputs: _networks.Inputs) -> list[str]:
        """Returns the column names of the tensor that a network receives for its non-image inputs."""
        return list(self._describe(_networks.select(None, inputs))["terms"])

    @abstractmethod
    def _describe(self, job: Mapping[str, Any]) -> Any: ...

    @abstractmethod
    def _run(self, job: Any) -> Result: ...

    def _comparing(self, compare: bool | None) -> Analyses:
        if compare:
            raise ValueError("Only a simulation can compare the model with single hospitals and pooled data.")
        return self

    def _ask(self, analysis: str, others: Mapping[str, Any], /, **named: Any) -> Result:
        if "analysis" in others:
            raise TypeError("This call has its own analysis. Use run() for another.")
        given = {key: value for key, value in named.items() if value is not None}
        for key in others.keys() & given.keys():
            raise TypeError(f"The key '{key}' is given twice.")
        return self.run({"analysis": analysis, **given, **others})


class Simulation(Analyses):
    """Simulated hospitals that hold the rows of a DataFrame. ``fa.simulation`` creates it."""

    def __init__(self, frame: pd.DataFrame, hospital: str, patient: str | None, shared: Mapping[str, Any]) -> None:
        _frames.assign_roles(frame, hospital, patient)
        self._frame = frame  # no copy, so that each call sees the frame as it is then
        self._hospital = hospital
        self._patient = patient
        self._shared = shared
        self._folder = shared["folder"]

    def _comparing(self, compare: bool | None) -> Analyses:
        if compare is None:
            return self
        return Simulation(self._frame, self._hospital, self._patient, {**self._shared, "compare": compare})

    def _describe(self, job: Mapping[str, Any]) -> Any:
        frame = _frames.assign_roles(self._frame, self._hospital, self._patient)
        return call("notebook", "terms", request={"job": job, "frame": _frames.encode(frame), **self._shared})

    def _run(self, job: Any) -> Result:
        frame = _frames.assign_roles(self._frame, self._hospital, self._patient)
        request = {"job": job, **self._shared}

        def choose(names: list[str]) -> list[str]:
            return list(call("notebook", "columns", request={**request, "columns": names})["columns"])

        request["frame"] = _frames.encode(frame, choose)
        if isinstance(job, Mapping):
            _warn_of_alphabet(job, frame)
        return Result(call("notebook", "run", request=request), job, self.run, frame, self._shared)

    def __repr__(self) -> str:
        frame = _frames.normalize(self._frame)
        return f"<Simulation of {len(frame)} rows at {frame[self._hospital].nunique()} hospitals>"


class Study(Analyses):
    """A study in a federation. A job that needs approval shows which data officers it is waiting for. Ctrl+C leaves the
    job running, and repeating the call reconnects to it. ``fa.study`` and ``fa.propose`` create it.
    """

    def __init__(self, name: str, identity: PathLike | None, out: PathLike) -> None:
        self.name = name
        self._identity = None if identity is None else locate(identity)
        self._folder = locate(out)

    def approvals(self) -> pd.DataFrame:
        """Each hospital's decision on the newest version, and its reason.

        ``away`` says whether the hospital is offline or suspended, and ``jobs_left`` counts the exploratory jobs that
        it still allows. Unplanned jobs with differential privacy are not counted.
        """
        with optional_imports():
            import pandas as pd

        hospitals = call("study", "show", self.name, identity=self._identity)["hospitals"]
        rows = [{**hospital, "jobs_left": (hospital.get("use") or {}).get("jobsLeft")} for hospital in hospitals]
        return pd.DataFrame(rows, columns=["hospital", "answer", "reason", "away", "jobs_left"]).set_index("hospital")

    def report(self) -> Report:
        """Runs all planned jobs, and writes an index of their reports. A failed job does not stop the others."""
        return Report(self._call("report"), self.run)

    def _run(self, job: Any) -> Result:
        return Result(self._call("run", job=job), job, self.run)

    def _describe(self, job: Mapping[str, Any]) -> Any:
        return self._call("terms", job=job)

    def _call(self, command: str, **keys: Any) -> Any:
        request = {"study": self.name, "folder": self._folder, **keys}
        return call("notebook", command, request=request, identity=self._identity)

    def __repr__(self) -> str:
        return f"<Study {self.name}>"


def simulation(
    frame: pd.DataFrame,
    hospital: str = "hospital",
    patient: str | None = None,
    *,
    one_row_per_patient: bool = False,
    files: PathLike | None = None,
    dictionary: Settings | None = None,
    variables: Mapping[str, Any] | None = None,
    populations: Mapping[str, Any] | None = None,
    compare: bool = True,
    out: PathLike = "out",
) -> Simulation:
    """Splits a DataFrame across simulated hospitals, which apply the same disclosure rules as real ones.

    :param frame: A categorical column keeps its order. Its first value is the reference. An ordinal outcome and a
        status with several causes need an order: ``pd.Categorical(column, values, ordered=True)``.
    :param hospital: The column that names each row's hospital.
    :param patient: The patient ID column. Default: ``patient`` if present, otherwise each row is one patient.
    :param one_row_per_patient: True declares that each row is a different person. Without it or ``patient``, a column
        that looks like a repeating ID stops the job.
    :param files: The base folder for paths in file columns. Default: the current folder.
    :param dictionary: A dict amends the inferred dictionary: ``{"bmi": {"step": 0.1}}``. A file replaces it.
    :param variables: As in a study: ``{"old": {"is": "age >= 80", "label": "80 years or older"}}``.
    :param populations: As in a study: ``{"women": {"where": "sex == 'F'"}}``.
    :param compare: False trains only the federated model, without the single-hospital, adapted and pooled ones.
    :param out: Each result gets a folder below this one.
    """
    shared = {"dictionary": _keep(dictionary), "variables": variables, "populations": populations, "compare": compare}
    shared["files"] = None if files is None else locate(files)
    shared["oneRowPerPatient"] = one_row_per_patient
    return Simulation(frame, hospital, patient, {**shared, "folder": locate(out)})


def study(name: str, identity: PathLike | None = None, *, out: PathLike = "out") -> Study:
    """Opens a study that you have proposed, or in which you are a researcher.

    :param identity: Your folder from ``fedactors join``. Default: the variable ``FEDACTORS_IDENTITY``.
    :param out: Each result gets a folder below this one.
    """
    return Study(name, identity, out)


def propose(plan: Settings, identity: PathLike | None = None, *, out: PathLike = "out") -> Study:
    """Signs a study and sends it to the data officers. Proposing the same plan again has no effect.

    :param plan: The keys of hocon/study.conf. ``people`` defaults to you. ``jobs`` is a list of jobs, or a dict that
        names them. A simulation result can stand in for its job, even where another job uses its model. A job
        with a network is a dict with the arguments of ``train``.
    """
    return _send_plan(plan, None, identity, out)


def amend(plan: Settings, reason: str, identity: PathLike | None = None, *, out: PathLike = "out") -> Study:
    """Signs the whole changed plan as the next version of its study. The officers see the reason and the difference."""
    return _send_plan(plan, reason, identity, out)


def write_study(
    plan: Mapping[str, Any],
    folder: PathLike,
    dictionary: Settings | None = None,
    identity: PathLike | None = None,
    *,
    force: bool = False,
) -> Path:
    """Writes a plan as files for the command line, and returns the path of ``study.conf``.

    :param dictionary: Default: that of the hospitals. With your own, no hub is needed, and the plan names its people.
    :param force: Whether to replace files with different content.
    :raises JobError: the plan has errors, or a file already exists with different content.
    """
    return _write_plan(plan, {"folder": locate(folder), "force": force}, dictionary, identity)


def dossier(
    plan: Settings,
    file: PathLike = "dossier.html",
    dictionary: Settings | None = None,
    identity: PathLike | None = None,
    *,
    force: bool = False,
) -> Path:
    """Writes an HTML page with the facts for a data protection impact assessment, and returns its path.

    :param dictionary: As in ``write_study``. If the plan is a file, this is one too.
    :param force: Whether to replace a file with different content.
    """
    if isinstance(plan, Mapping):
        return _write_plan(plan, {"dossier": locate(file), "force": force}, dictionary, identity)
    if isinstance(dictionary, Mapping):
        raise TypeError("The dictionary of a study's file must be a file too.")
    option = [] if dictionary is None else ["--dictionary", locate(dictionary)]
    if force:
        option.append("--force")
    return Path(call("study", "dossier", locate(plan), "--out", locate(file), *option)["file"])


def terms(inputs: _networks.Inputs, dictionary: Settings) -> list[str]:
    """As ``Study.terms``, from a dictionary alone."""
    return list(_describe_with(dictionary)(_networks.select(None, inputs))["terms"])


def write_network(
    file: PathLike,
    target: Any,
    model: Any,
    inputs: _networks.Inputs,
    dictionary: Settings,
    loss: Any = None,
    augment: Any = None,
) -> Path:
    """Writes the file for a job file's ``model { kind = torch, file = NAME }``. See ``train`` for the arguments.

    If all of the module's weights are frozen, the file can be validated but not trained.
    """
    job = {"target": target, "model": model, "inputs": inputs, "loss": loss, "augment": augment}
    if _networks.is_module(model) and not any(weight.requires_grad for weight in model.parameters()):
        job["analysis"] = "validate"
    path = Path(locate(file))
    _networks.write(path, _networks.export_job(job, _describe_with(dictionary)))
    return path


def datasets(identity: PathLike | None = None) -> pd.DataFrame:
    """Lists the hospitals' datasets. A dataset with different dictionaries has a row for each."""
    with optional_imports():
        import pandas as pd

    listed = call("datasets", "list", identity=identity)["datasets"]
    return pd.DataFrame(listed, columns=["name", "columns", "hospitals"]).set_index("name")


def dictionary(dataset: str, identity: PathLike | None = None) -> dict[str, dict[str, Any]]:
    """Returns the declaration of each column of a dataset, for ``mock`` and ``simulation``."""
    return dict(call("notebook", "dictionary", request={"dataset": dataset}, identity=identity))


class Profile:
    """What the hospitals have published about a dataset. All counts contain privacy noise.

    :ivar hospitals: The patients of each hospital that has released a profile, with 95% margins of error.
    :ivar histograms: A row for each bin of each column at each hospital. The bin ``(missing)`` has the missing values.
    :ivar findings: The columns that seem to be empty, or to have another unit or other codes, at one hospital.
    :ivar budgets: What each hospital has left of its lifetime privacy budget.
    """

    def __init__(self, dataset: Mapping[str, Any]) -> None:
        with optional_imports():
            import pandas as pd

        self._released = dataset["profiles"]
        sizes = [(one["hospital"], one["patients"], one["patientsMargin"], one["taken"]) for one in self._released]
        bins = [
            (one["hospital"], column["name"], label, count, one["countMargin"], count / max(1, one["patients"]))
            for one in self._released
            for column in one["columns"]
            for label, count in zip([*column["bins"], "(missing)"], [*column["counts"], column["missing"]])
        ]
        left = {one["hospital"]: one["left"] for one in dataset["budgets"]}
        budgets = [
            (name, one["usedShare"], one["largestJob"]["epsilon"], one["jobsOfEpsilonOne"])
            for name, one in left.items()
        ]
        self.hospitals = pd.DataFrame(sizes, columns=["hospital", "patients", "margin", "released"])
        self.histograms = pd.DataFrame(bins, columns=["hospital", "column", "bin", "count", "margin", "share"])
        self.findings = pd.DataFrame(dataset["findings"], columns=["hospital", "column", "kind", "text"])
        self.budgets = pd.DataFrame(budgets, columns=["hospital", "used_share", "largest_epsilon", "jobs_of_epsilon_1"])

    def __repr__(self) -> str:
        tables = [table.to_string(index=False) for table in (self.hospitals, self.budgets) if not table.empty]
        return "\n\n".join([*tables, *self.findings["text"]]) or "No hospital has a profile or a privacy budget."


def profile(dataset: str, identity: PathLike | None = None) -> Profile:
    """Returns the hospitals' profiles of a dataset and their privacy budgets. This needs no study and costs nothing."""
    return Profile(call("datasets", "show", dataset, identity=identity))


def mock(
    dictionary: Settings,
    patients: int | None = None,
    hospitals: int | Sequence[str] | None = None,
    profile: Profile | None = None,
) -> pd.DataFrame:
    """Generates synthetic patients from a dictionary. The columns are independent of each other.

    :param patients: Their number. The default is that of the profile, or else 1,000.
    :param hospitals: Their number, or their names. The default is those of the profile, or else 5.
    :param profile: Gives each column its distribution.
    """
    size = [] if patients is None else ["--patients", str(patients)]
    if isinstance(hospitals, Sequence):
        size += ["--hospital-names", hospitals if isinstance(hospitals, str) else ",".join(hospitals)]
    elif hospitals is not None:
        size += ["--hospitals", str(hospitals)]
    request = {"dictionary": _keep(dictionary), "profiles": None if profile is None else profile._released}
    return _frames.decode(call("notebook", "mock", *size, request=request))


def _describe_with(
    dictionary: Settings | None, plan: Mapping[str, Any] | None = None, identity: PathLike | None = None
) -> _networks.Describe:
    request = {"dictionary": _keep(dictionary), "study": None if plan is None else {**plan, "jobs": None}}
    return lambda job: call("notebook", "terms", request={**request, "job": job}, identity=identity)


def _send_plan(plan: Settings, reason: str | None, identity: PathLike | None, out: PathLike) -> Study:
    if isinstance(plan, Mapping):
        plan = _networks.store_planned(plan, _describe_with(None, plan, identity), locate(out))
    request = {"study": plan if isinstance(plan, Mapping) else locate(plan), "reason": reason}
    return Study(call("notebook", "propose", request=request, identity=identity)["study"], identity, out)


def _write_plan(plan: Any, target: Mapping[str, Any], dictionary: Any, identity: PathLike | None) -> Path:
    if not isinstance(plan, Mapping):
        raise TypeError("This plan is a file already.")
    with tempfile.TemporaryDirectory() as folder:
        stored = _networks.store_planned(plan, _describe_with(dictionary, plan, identity), folder)
        request = {"study": stored, "dictionary": _keep(dictionary), **target}
        return Path(call("notebook", "write", request=request, identity=identity)["file"])


def _keep(settings: Any) -> Any:
    """Returns settings that a later change of the original, or of the current folder, does not reach."""
    return locate(settings) if isinstance(settings, (str, os.PathLike)) else copy.deepcopy(settings)


# The order of an ordered Categorical counts. But pandas sorts its values without a word if nobody lists them.
def _warn_of_alphabet(job: Mapping[str, Any], frame: pd.DataFrame) -> None:
    outcome = str(job.get("formula", "")).split("~")[0].strip()
    status = re.fullmatch(r"Surv\(.*[,=]\s*([^,=]+?)\s*\)", outcome)
    name = (status[1] if status else outcome).strip("`")
    if not (status or job.get("family") == "ordinal") or name not in frame or frame[name].dtype.name != "category":
        return
    values = list(frame[name].cat.categories)
    are_words = all(isinstance(value, str) and not value.isdigit() for value in values)
    if frame[name].cat.ordered and are_words and len(values) > 2 and values == sorted(values):
        meaning = "The first counts as censored" if status else "They count from the lowest to the highest"
        warnings.warn(
            f"The values of '{name}' are in alphabetical order: {', '.join(values)}. {meaning}. To confirm or change "
            f"that order, write factor({name}, levels = c(...)) in the formula.",
            JobWarning,
            stacklevel=_find_caller(),
        )
