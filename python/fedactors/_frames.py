"""Translates between pandas and the program. Only notebooks need pandas, so each function imports it itself."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from ._extras import optional_imports

if TYPE_CHECKING:
    import pandas as pd

_MAX_CELLS_READ_WHOLE = 200_000  # see DataFrame.cs
_NUMBERS = ("boolean", "integer", "floating", "mixed-integer-float", "decimal")
_DURATIONS = ("timedelta", "timedelta64")


def encode(frame: pd.DataFrame, choose: Callable[[list[str]], Sequence[str]] | None = None) -> dict[str, Any]:
    """Returns the frame for a request. ``frame.attrs["labels"]`` and ``["units"]`` give words for its columns.
    ``["variable_value_labels"]`` and ``["missing_ranges"]`` say what their codes mean, as pyreadstat writes it.

    :param choose: Receives the names of a large frame's columns, and returns those to read. Default: all of them.
    """
    frame = normalize(frame)
    names = [str(name) for name in frame.columns]
    chosen = set(names if choose is None or frame.size <= _MAX_CELLS_READ_WHOLE else choose(names))
    return {
        "columns": [_encode_column(name, column, frame.attrs) for name, column in frame.items() if str(name) in chosen],
        "unread": [name for name in names if name not in chosen],
    }


def assign_roles(frame: pd.DataFrame, hospital: str | None, patient: str | None) -> pd.DataFrame:
    """Returns the frame with the columns ``hospital`` and ``patient``. A running number replaces each patient's id."""
    frame = normalize(frame)
    special = {str(name).lower(): name for name in frame.columns}  # the program ignores upper and lower case
    patient = special.get("patient") if patient is None else patient
    hospital = special.get("hospital") if hospital is None else hospital
    for role, name in (("hospital", hospital), ("patient", patient)):
        if name is not None and name not in frame.columns:
            raise KeyError(f"The data frame has no column {name!r}. Say which column names the {role}: {role}='...'.")
        if special.get(role, name) != name:
            raise ValueError(f"The column {special[role]!r} has a special meaning, but {role}={name!r}. Rename it.")
    needs_hospital = hospital is not None and "hospital" not in special
    assigned = frame.assign(hospital=frame[hospital]) if needs_hospital else frame.copy(deep=False)
    if patient is not None:
        numbers = frame[patient].where(frame[patient].astype(object) != "").factorize(sort=True)[0]
        assigned = assigned.drop(columns=patient).assign(patient=np.where(numbers < 0, np.nan, numbers))
    assigned.attrs = frame.attrs
    assigned.index = assigned.index.set_names([None] * assigned.index.nlevels)  # or the id would become a column again
    return assigned


def decode(columns: Sequence[Mapping[str, Any]]) -> pd.DataFrame:
    """Returns a table of the program's answer."""
    with optional_imports():
        import pandas as pd

    frame = pd.DataFrame({place: _decode(column) for place, column in enumerate(columns)})
    frame.columns = [column["name"] for column in columns]
    labels = {column["name"]: column["label"] for column in columns if "label" in column}
    if labels:
        frame.attrs["labels"] = labels
    return frame


def normalize(frame: Any) -> pd.DataFrame:
    """Returns a pandas frame with a column for each named level of its index, and with pandas' own categories. polars
    frames and Arrow tables are converted."""
    with optional_imports():
        import pandas as pd

    if not isinstance(frame, pd.DataFrame) and hasattr(frame, "to_pandas"):
        frame = frame.to_pandas()
    if not isinstance(frame, pd.DataFrame):
        kinds = "a pandas.DataFrame, a polars.DataFrame or a pyarrow.Table"
        raise TypeError(f"The patients must be {kinds}, not a {type(frame).__name__}.")
    plain = frame.copy(deep=False)
    names = {str(name).lower() for name in frame.columns}
    for level, name in enumerate(frame.index.names):
        if name is not None and str(name).lower() not in names:
            plain[name] = frame.index.get_level_values(level).array
    for column, dtype in plain.dtypes.items():
        if hasattr(getattr(dtype, "pyarrow_dtype", None), "ordered"):  # Arrow's dictionary
            stored: Any = plain[column].array
            plain[column] = stored.__arrow_array__().to_pandas().array
    return plain


def _encode_column(name: Any, column: pd.Series, attrs: Mapping[Any, Any]) -> dict[str, Any]:
    def read(key: str, otherwise: Any) -> Any:
        return (attrs.get(key) or {}).get(name, otherwise)

    labels = read("variable_value_labels", {})
    ranges = read("missing_ranges", [])
    if ranges:
        column = _remove(column, [value for value in column.dropna().unique() if _lies_in(value, ranges)])
    known = [{"value": str(code), "label": str(label)} for code, label in labels.items() if not _lies_in(code, ranges)]
    words = {"name": str(name), "label": str(read("labels", "")), "unit": str(read("units", ""))}
    # pandas may have replaced the codes by their labels already.
    is_converted = column.dtype.name == "category" and not column.isin(list(labels)).any()
    return {**words, "valueLabels": [] if is_converted else known, **_encode_cells(column)}


def _lies_in(value: Any, ranges: Sequence[Mapping[str, Any]]) -> bool:
    comparable = [one for one in ranges if isinstance(one["lo"], str) == isinstance(value, str)]
    return any(one["lo"] <= value <= one["hi"] for one in comparable)


def _remove(column: pd.Series, values: Sequence[Any]) -> pd.Series:
    return column.cat.remove_categories(values) if column.dtype.name == "category" else column.mask(column.isin(values))


def _encode_cells(column: pd.Series) -> dict[str, Any]:
    import pandas as pd

    known = column.dropna()
    kind = pd.api.types.infer_dtype(known)
    cells = np.full(len(column), np.nan)
    if column.dtype.kind == "m" or kind in _DURATIONS:
        cells[column.notna().to_numpy()] = pd.to_timedelta(known.to_numpy()) / pd.Timedelta(days=1)
        return {"cells": _pack(cells), "unit": "days"}
    if kind in _NUMBERS:
        cells[column.notna().to_numpy()] = known.to_numpy(dtype=float)
        return {"cells": _pack(cells)}
    if not isinstance(column.dtype, pd.CategoricalDtype):
        texts = column if kind == "string" else column.astype(object).map(str, na_action="ignore")
        column = texts.astype("category")
    codes = column.cat.codes.to_numpy()
    return {
        "cells": _pack(np.where(codes < 0, np.nan, codes)),
        "values": [str(one) for one in column.cat.categories],
        # astype("category") sorts the values, and does not call them ordered.
        "isSorted": not column.cat.ordered and column.cat.categories.is_monotonic_increasing,
    }


def _decode(column: Mapping[str, Any]) -> Any:
    import pandas as pd

    if "values" in column:
        return pd.Categorical(column["cells"], categories=column["values"])
    cells = [np.nan if cell is None else cell for cell in column["cells"]]
    return pd.Series(cells) if cells else pd.Series(cells, dtype=float)


def _pack(cells: np.ndarray) -> memoryview:
    return np.ascontiguousarray(cells, dtype="<f8").data
