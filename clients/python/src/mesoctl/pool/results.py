"""Unpickles replies without changing the client's classes.

cloudpickle sends a class of `__main__` or of a function by value. When it comes back, cloudpickle would overwrite the
original's attributes and methods with the worker's copies. It has no public way to prevent that.
"""

import io
import pickle
from functools import partial
from typing import Any

from cloudpickle import cloudpickle


def load_result(data: bytes | bytearray) -> Any:
    """Like `pickle.loads`, but use the classes that this process already has as they are."""
    return _Unpickler(data).load()


class _Unpickler(pickle.Unpickler):
    def __init__(self, data: bytes | bytearray) -> None:
        super().__init__(io.BytesIO(data))
        self._reused: set[type] = set()

    def find_class(self, module: str, name: str) -> Any:
        found = super().find_class(module, name)
        hook = _HOOKS.get(name) if module == cloudpickle.__name__ else None
        return partial(hook, self._reused, found) if hook else found


def _make_class(reused: set[type], make: Any, *args: object) -> Any:
    *_, tracker_id, _extra = args
    known = cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID.get(tracker_id)
    if known is None:
        return make(*args)
    reused.add(known)
    return known


def _fill_class(reused: set[type], fill: Any, cls: type, state: object) -> Any:
    return cls if cls in reused else fill(cls, state)


_HOOKS: dict[str, Any] = {
    "_make_skeleton_class": _make_class,
    "_make_skeleton_enum": _make_class,
    "_class_setstate": _fill_class,
}
