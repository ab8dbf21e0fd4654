"""Translates between pandas and the program. Only notebooks need pandas, so each function imports it itself."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING, Any, Mapping, Optional, Sequence

import numpy as np

if TYPE_CHECKING:
    import pandas as pd

_NUMBERS = ("boolean", "integer", "floating", "mixed-integer-float", "decimal")


def encode(frame: pd.DataFrame) -> dict[str, Any]:
    """Returns the frame for a request. ``frame.attrs["labels"]`` and ``["units"]`` give words for its columns."""
    require_frame(frame)
    labels, units = frame.attrs.get("labels", {}), frame.attrs.get("units", {})
    columns = [
        {"name": str(name), "label": str(labels.get(name, "")), "unit": str(units.get(name, "")), **_encode(column)}
        for name, column in frame.items()
    ]
    return {"columns": columns}


def assign_roles(frame: pd.DataFrame, hospital: str, patient: Optional[str]) -> pd.DataFrame:
    """Returns the frame with the columns ``hospital`` and ``patient``. A running number replaces each patient's id."""
    require_frame(frame)
    special = {str(name).lower(): name for name in frame.columns}  # the program ignores upper and lower case
    patient = special.get("patient") if patient is None else patient
    for role, name in (("hospital", hospital), ("patient", patient)):
        if name is not None and name not in frame.columns:
            raise KeyError(f"The data frame has no column {name!r}. Say which column names the {role}: {role}='...'.")
        if special.get(role, name) != name:
            raise ValueError(f"The column {special[role]!r} has a special meaning, but {role}={name!r}. Rename it.")
    assigned = frame.copy(deep=False) if "hospital" in special else frame.assign(hospital=frame[hospital])
    if patient is not None:
        numbers = frame[patient].where(frame[patient].astype(object) != "").factorize(sort=True)[0]
        assigned = assigned.drop(columns=patient).assign(patient=np.where(numbers < 0, np.nan, numbers))
    assigned.attrs = frame.attrs
    return assigned


def decode(columns: Sequence[Mapping[str, Any]]) -> pd.DataFrame:
    """Returns a table of the program's answer."""
    import pandas as pd

    frame = pd.DataFrame({place: _decode(column) for place, column in enumerate(columns)})
    frame.columns = [column["name"] for column in columns]
    labels = {column["name"]: column["label"] for column in columns if "label" in column}
    if labels:
        frame.attrs["labels"] = labels
    return frame


def require_frame(frame: Any) -> None:
    import pandas as pd

    if not isinstance(frame, pd.DataFrame):
        raise TypeError(f"The patients must be a pandas.DataFrame, not a {type(frame).__name__}.")


def _encode(column: pd.Series) -> dict[str, Any]:
    import pandas as pd

    if pd.api.types.is_timedelta64_dtype(column):
        return {**_encode(column / pd.Timedelta(days=1)), "unit": "days"}
    if pd.api.types.infer_dtype(column, skipna=True) in _NUMBERS:
        cells = np.full(len(column), np.nan)
        cells[column.notna().to_numpy()] = column.dropna().to_numpy(dtype=float)
        return {"cells": _pack(cells)}
    if not isinstance(column.dtype, pd.CategoricalDtype):
        column = column.astype(object).map(str, na_action="ignore").astype("category")
    codes = column.cat.codes.to_numpy()
    return {"cells": _pack(np.where(codes < 0, np.nan, codes)), "values": [str(one) for one in column.cat.categories]}


def _decode(column: Mapping[str, Any]) -> Any:
    import pandas as pd

    if "values" in column:
        return pd.Categorical(column["cells"], categories=column["values"])
    cells = [np.nan if cell is None else cell for cell in column["cells"]]
    return pd.Series(cells, dtype=None if cells else float)


def _pack(cells: np.ndarray) -> str:
    return base64.b64encode(cells.astype("<f8").tobytes()).decode()
