"""Job results, with attribute names that follow statsmodels. All values are computed by the program."""

from __future__ import annotations

import base64
import html
import inspect
import math
import re
import sys
import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Callable, Literal

from . import _frames
from ._command import JobError, PathLike, call, locate
from ._display import escape_controls, escape_html
from ._extras import optional_imports
from ._networks import restore_masks

if TYPE_CHECKING:
    import pandas as pd

_WARNING_IN_REPORT = re.compile(r'<p class="note"><strong>FA-\d{4}:</strong>.*?</p>', re.DOTALL)


class JobWarning(UserWarning):
    """A warning about a result. Read it before you publish the numbers."""

    @property
    def code(self) -> str:
        """Its number in docs/reference/errors.md, such as ``FA-4108``."""
        return str(self).partition(":")[0]


class Summary:
    """Prints as text, and shows as tables and figures in Jupyter."""

    def __init__(self, text: str, page: str) -> None:
        self._text = text
        self._page = page

    def as_text(self) -> str:
        return self._text

    def as_html(self) -> str:
        return self._page

    __repr__ = as_text
    _repr_html_ = as_html


def _need_rows(name: str) -> property:
    def refuse(_: Result) -> None:
        raise AttributeError(
            f"{name} needs a row for each patient. The rows stay at their hospitals, and a result has only sums. "
            "predict(frame) applies the model to patients of your own."
        )

    return property(refuse, doc="Needs the patients' rows, so no result has it.")


class Model:
    """A model stored in a local folder."""

    folder: Path
    json: dict[str, Any]
    job: Any = None
    _shared: Mapping[str, Any]
    _patients: pd.DataFrame | None = None

    @property
    def name(self) -> str:
        return self.folder.name

    def predict(
        self,
        frame: pd.DataFrame | None = None,
        which: Literal["mean", "linear"] = "mean",
        *,
        files: PathLike | None = None,
    ) -> Any:
        """Applies the model on this machine. A row with a missing value gets NaN from a regression.

        A classifier returns the most probable class. If your own script trained the model, this call runs it.
        The return value is a Series. For a mask, each row is an array of probabilities with one channel per class,
        followed by the size and axes of the row's first image. Rows of the same size are stacked; otherwise they are
        returned as a list.

        :param frame: The new patients. Default: those of the simulation.
        :param which: ``mean`` is the risk, the count or the number. For a Cox model, it is the hazard relative to a
            patient whose terms are all 0. ``linear`` is the linear predictor of a regression.
        :param files: The folder of the patients' images. Default: that of the simulation, or the current one.
        :raises JobError: the result has no model, or the patients do not fit it.
        """
        columns = self._predict(frame, files)
        if "mask" in columns and which == "mean":
            shape = self.json["model"]["network"]["mask"]["shape"]
            return restore_masks(list(columns["mask"]), list(columns["grid"]), shape)
        name = {"mean": "response", "linear": "link"}.get(which)
        if name not in columns:
            raise ValueError(
                f"This model cannot predict which={which!r}. Use 'mean', 'linear' for a regression, "
                "or predict_proba() for several labels."
            )
        return columns[name].rename(None)

    def predict_proba(self, frame: pd.DataFrame | None = None, *, files: PathLike | None = None) -> pd.DataFrame:
        """As ``predict``, but with a column for the probability of each class or label of a trained model.

        A Cox model has a column for each of its job's ``times``, with the risk of the event until then.
        """
        columns = self._predict(frame, files).filter(regex="^p:")
        if columns.columns.empty:
            raise ValueError("This model has no classes or times. For a yes or no, predict() gives the probability.")
        return columns.rename(columns=lambda name: name[len("p:") :])

    def _predict(self, frame: pd.DataFrame | None, files: PathLike | None) -> pd.DataFrame:
        frame = self._patients if frame is None else _frames.normalize(frame)
        if frame is None:
            raise ValueError("The patients stay at their hospitals. Give a DataFrame with your own.")
        request = self._create_request(frame, files)
        return _frames.decode(call("notebook", "predict", request=request)).set_axis(frame.index, axis="index")

    def _create_request(self, frame: pd.DataFrame, files: PathLike | None) -> dict[str, Any]:
        request = {**self._shared, "job": self.job, "folder": self.folder, "frame": _frames.encode(frame)}
        if files is not None:
            request["files"] = locate(files)
        return request

    def _to_reference(self) -> Any:
        return {"$result": {"name": self.name, "folder": self.folder, "job": self.job}}


class AdaptedModel(Model):
    """A model that was fitted to one hospital. It contains that hospital's patient data, so no job accepts it."""

    def __init__(self, answer: Mapping[str, Any], shared: Mapping[str, Any]) -> None:
        self._text = str(answer["text"])
        self._shared = shared
        self.folder = Path(answer["folder"])
        """Holds the adapted model, its model card, and the hospital's local model in ``own``."""
        self.json = answer["json"]
        """The content of ``adaptation.json``."""

    def __repr__(self) -> str:
        return self._text


class Result(Model):
    """A finished job. A hidden or undefined number is NaN, and None in ``json``. Coefficients are named as in R."""

    def __init__(
        self,
        answer: Mapping[str, Any],
        job: Any,
        run: Callable[[Any], Result],
        patients: pd.DataFrame | None = None,
        shared: Mapping[str, Any] | None = None,
    ) -> None:
        self._answer = answer
        self._run = run
        self._patients = patients
        self._shared = shared or {}
        self.job = job
        """The job as it was given. ``fa.propose`` takes it, or the result itself, as a planned job."""
        self.folder = Path(answer["folder"])
        """Holds ``report.html``, the tables, the figures and the hospitals' signatures."""
        self.json: dict[str, Any] = answer["json"]
        """The content of ``result.json``."""
        self.tables: dict[str, pd.DataFrame] = {name: _frames.decode(one) for name, one in answer["tables"].items()}
        """Each table and curve, by the name of its CSV file. ``terms`` also has the odds or hazard ratios.
        A simulated training also has ``comparison``: each hospital alone, federated, without differential privacy and
        pooled. For a linear probe or a private linear model, that table also has the adapted models, and
        ``own_patients`` evaluates each hospital's models on its own test patients."""
        self.warnings = [f"{warning['code']}: {warning['text']}" for warning in self.json["warnings"]]
        for warning in self.warnings:
            warnings.warn(escape_controls(warning), JobWarning, stacklevel=_find_caller())

    @property
    def name(self) -> str:
        return str(self.json["job"])

    @property
    def methods(self) -> str:
        """A methods paragraph describing the analysis."""
        return " ".join(self.json["methods"])

    @property
    def nobs(self) -> float:
        """The number of rows in a regression, or of patients in any other result. Differential privacy adds noise."""
        fit = self._answer.get("fit")
        count = fit.get("rows") if fit else self.json.get("patients", {}).get("used")
        return math.nan if count is None else count

    @property
    def converged(self) -> bool | None:
        return self.json.get("converged")

    @property
    def metrics(self) -> dict[str, Any]:
        """The metrics of a validation or a training, such as ``auroc``, as the report's headline shows them.

        A simulated training is evaluated exactly on its test set. The hospitals' own evaluation, which may be rounded
        or noisy, is then in ``json["metrics"]``.
        """
        return dict(self._require("metrics", self._answer.get("metrics")))

    @property
    def model_card(self) -> Path:
        """The page that describes a trained model, in the order of TRIPOD+AI."""
        return Path(self._require("model card", self._answer.get("modelCard")))

    @property
    def aic(self) -> float:
        """The AIC. As in R, a linear model's variance counts as a parameter, which adds 2 compared with statsmodels."""
        return self._read_fit("aic")

    @property
    def bic(self) -> float:
        """The BIC, with parameters counted as in ``aic``. For a Cox model, the sample size is the number of events."""
        return self._read_fit("bic")

    bic_llf = bic

    @property
    def df_resid(self) -> float:
        return self._read_fit("residualDf")

    @property
    def df_model(self) -> float:
        return self._read_fit("nullDf") - self.df_resid

    @property
    def null_deviance(self) -> float:
        return self._read_fit("nullDeviance")

    @property
    def scale(self) -> float:
        """The dispersion."""
        return self._read_fit("dispersion")

    @property
    def deviance(self) -> float:
        return self._read_fit("deviance")

    @property
    def llf(self) -> float:
        """The log-likelihood."""
        return self._read_fit("logLikelihood")

    @property
    def params(self) -> pd.Series:
        """The coefficients, on the scale of the linear predictor."""
        return self._list_terms()["estimate"].rename(None)

    @property
    def bse(self) -> pd.Series:
        """The standard errors."""
        return self._list_terms()["standardError"].rename(None)

    @property
    def tvalues(self) -> pd.Series:
        return self.params / self.bse

    @property
    def pvalues(self) -> pd.Series:
        return self._list_terms()["p"].rename(None)

    resid = _need_rows("resid")
    resid_response = _need_rows("resid_response")
    resid_pearson = _need_rows("resid_pearson")
    resid_deviance = _need_rows("resid_deviance")
    fittedvalues = _need_rows("fittedvalues")
    get_influence = _need_rows("get_influence")

    def summary_frame(self) -> pd.DataFrame:
        """The coefficients, with the columns of statsmodels' ``summary2()``."""
        terms = self._list_terms()
        table = terms[["estimate", "standardError"]].assign(z=self.tvalues).join(terms[["p", "low", "high"]])
        return table.set_axis(["Coef.", "Std.Err.", "z", "P>|z|", "[0.025", "0.975]"], axis="columns")

    def update(self, formula: str | None = None, **keys: Any) -> Result:
        """Runs the job again with changes, as R's ``update`` does. The new job is not planned.

        :param formula: A dot stands for a side of the old formula, as in ``. ~ . + age``.
        :param keys: Further keys of the job. None removes a key. A dictionary for ``privacy`` changes only the
            settings that it contains.
        """
        if not isinstance(self.job, Mapping):
            raise ValueError("This result comes from a report or a job file. Repeat its call with your changes.")
        if formula is not None:
            keys["formula"] = _fill_dots(formula, self._require("formula", self.json.get("formula")))
        kept = {key.replace("-", "_"): value for key, value in self.job.items() if key != "name"}
        # Privacy settings are merged instead of replaced, so that changing one of them never turns privacy off.
        privacy = {"epsilon": kept.pop("epsilon", None), **(kept.pop("privacy", None) or {})}
        changes = keys.get("privacy", {})
        if isinstance(changes, Mapping):
            if "epsilon" in keys:
                del privacy["epsilon"]
            merged = {key.replace("-", "_"): value for key, value in [*privacy.items(), *changes.items()]}
            keys["privacy"] = {key: value for key, value in merged.items() if value is not None} or None
        return self._run({key: value for key, value in {**kept, **keys}.items() if value is not None})

    def conf_int(self, alpha: float = 0.05) -> pd.DataFrame:
        """Returns 95% confidence intervals in columns 0 and 1. They account for any differential privacy noise."""
        if abs(alpha - 0.05) > 1e-12:
            raise ValueError("A result has only 95% intervals, so alpha must be 0.05.")
        return self._list_terms()[["low", "high"]].set_axis([0, 1], axis="columns")

    def cov_params(self) -> pd.DataFrame:
        """The covariance of the coefficients. A hidden entry is NaN.

        :raises ValueError: the job has none.
        """
        with optional_imports():
            import pandas as pd

        if "covariance" not in self.json:
            raise ValueError(f"This result has no covariance. Its methods say: {self.methods}")
        return pd.DataFrame(self.json["covariance"], index=self.params.index, columns=self.params.index, dtype=float)

    def state_dict(self) -> dict[str, Any]:
        """The weights of a trained network, for its module's ``load_state_dict``."""
        self._require("network", (self.json.get("model") or {}).get("network"))
        with optional_imports():
            from .networks.file import read_state_dict

        return read_state_dict(self.folder / "model.safetensors")

    def adapt(
        self,
        frame: pd.DataFrame,
        participant: bool = False,
        *,
        patient: str | None = None,
        files: PathLike | None = None,
        out: PathLike | None = None,
        force: bool = False,
    ) -> AdaptedModel:
        """Fits the model to one hospital's patients on this machine, as ``fedactors adapt`` does. Nothing is sent.

        :param frame: The hospital's patients, with their outcomes.
        :param participant: Whether they helped to train the model. This skips a comparison that would favour it.
        :param patient: The patient ID column. Default: ``patient`` if present, otherwise each row is one patient.
        :param files: As in ``predict``.
        :param out: The folder for the adapted model. Default: a new one beside this result.
        :param force: Whether to replace a result or another model in that folder.
        :raises JobError: the model cannot be adapted, or there are too few patients.
        """
        frame = _frames.assign_roles(frame, None, patient)
        request = {**self._create_request(frame, files), "participant": participant, "force": force}
        if out is not None:
            request["out"] = locate(out)
        return AdaptedModel(call("notebook", "adapt", request=request), self._shared)

    def summary(self) -> Summary:
        """Returns the tables formatted for publication. Jupyter also shows the figures and the methods paragraph."""
        lines = [self._answer["text"], *self._recall_warnings()]
        return Summary("\n\n".join(lines), self._repr_html_())

    def verify(self, fingerprint: str) -> dict[str, Any]:
        """Verifies the hospitals' signatures on the folder's data files, and returns the requester and the signers.

        The signatures do not cover the report and the plots, which ``["files"]["notCovered"]`` lists.

        :param fingerprint: The federation's fingerprint, which you obtain from its office.
        :raises JobError: a file was changed, or a hospital does not confirm the result.
        """
        return dict(call("result", "verify", str(self.folder), "--fingerprint", fingerprint))

    def __repr__(self) -> str:
        return self.summary().as_text()

    def _repr_html_(self) -> str:
        reminders = [f"<p><strong>{escape_html(line)}</strong></p>" for line in self._recall_warnings()]
        if self.json["analysis"] == "train":  # only its report has its figures
            report = (self.folder / "report.html").read_text(encoding="utf-8")
            return "".join(reminders) + _embed(_WARNING_IN_REPORT.sub("", report))
        lead = self._answer["text"].partition("\n\n")[0].splitlines()
        parts = [f"<p>{'<br>'.join(map(escape_html, lead))}</p>"]
        parts += reminders
        parts += [_show_table(table) for table in self._answer["printed"]]
        parts += [_show_figure(figure) for figure in self._answer["figures"] if Path(figure["file"]).exists()]
        parts.append(f"<details><summary>Methods</summary>{escape_html(self.methods)}</details>")
        return "\n".join(parts)

    def _recall_warnings(self) -> list[str]:
        """Python has already shown each warning, so a result only points to them."""
        numbers = [warning.partition(":")[0] for warning in self.warnings]
        if not numbers:
            return []
        plural = "s" if len(numbers) > 1 else ""
        return [f"This result has {len(numbers)} warning{plural} ({', '.join(numbers)}). See its .warnings."]

    def _list_terms(self) -> pd.DataFrame:
        return self._require("coefficients", self.tables.get("terms")).set_index("name").rename_axis(None)

    def _read_fit(self, name: str) -> float:
        value = self._require(name, self._answer.get("fit")).get(name)
        return math.nan if value is None else float(value)

    def _require(self, what: str, value: Any) -> Any:
        if value is None:
            raise AttributeError(f"This result has no {what}. Its tables are: {', '.join(self.tables)}.")
        return value


class Report:
    """The results of all planned jobs of a study."""

    def __init__(self, answer: Mapping[str, Any], run: Callable[[Any], Result]) -> None:
        self.page = Path(answer["page"])
        """An HTML index that links to the report of each job."""
        self.results: dict[str, Result] = {}
        for name, result in answer["results"].items():
            self.results[name] = Result(result, job=None, run=run)
        self.failures = {name: JobError(one["exitCode"], one["faults"]) for name, one in answer["failures"].items()}
        """The jobs without a result. Each also gives a ``JobWarning``."""
        for name, failure in self.failures.items():
            warnings.warn(f"{failure} So job {name} has no result.", JobWarning, stacklevel=_find_caller())

    def verify(self, fingerprint: str) -> dict[str, dict[str, Any]]:
        """As ``Result.verify``, for each result. The index page itself is not signed."""
        verified = {name: result.verify(fingerprint) for name, result in self.results.items()}
        print("note: The results are verified. The study's index page is not signed.", file=sys.stderr)
        return verified

    def __repr__(self) -> str:
        return f"<Report of {', '.join(self.results)} in {self.page}>"

    def _repr_html_(self) -> str:
        return _embed(self.page.read_text(encoding="utf-8"))


def _embed(document: str) -> str:
    page = html.escape(document)
    return (
        f'<div><iframe sandbox title="Report" style="width:100%;height:40em;border:0" srcdoc="{page}"></iframe></div>'
    )


def _fill_dots(change: str, formula: str) -> str:
    old_outcome, _, old_terms = (side.strip() for side in formula.partition("~"))
    outcome, _, terms = (side.strip() for side in change.rpartition("~"))
    terms = re.sub(r"^\.(?=\s*([+-]|$))", lambda _: old_terms, terms)
    return f"{old_outcome if outcome in ('', '.') else outcome} ~ {terms}"


def _show_table(table: Mapping[str, Any]) -> str:
    rows = [_show_row("th", table["head"]), *(_show_row("td", row) for row in table["rows"])]
    note = f"<p><small>{escape_html(table['note'])}</small></p>" if table["note"] else ""
    return f"<p><strong>{escape_html(table['title'])}</strong></p><table>{''.join(rows)}</table>{note}"


def _show_row(tag: str, cells: Sequence[str]) -> str:
    style = "text-align:left;white-space:pre-wrap"  # spaces indent a row below its heading
    return "<tr>" + "".join(f'<{tag} style="{style}">{escape_html(cell)}</{tag}>' for cell in cells) + "</tr>"


def _show_figure(figure: Mapping[str, Any]) -> str:
    picture = base64.b64encode(Path(figure["file"]).read_bytes()).decode()
    caption = escape_html(figure["caption"])
    return f'<p><img style="max-width:44em" alt="{caption}" src="data:image/svg+xml;base64,{picture}"><br>{caption}</p>'


def _find_caller() -> int:
    """Returns the stack level of the nearest code outside this package."""
    level, frame = 0, inspect.currentframe()
    while frame is not None and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    return level
