"""Dataclasses for the values of which one page makes hundreds, such as ads and events.

A frozen dataclass sets each field through a function call, which is most of the cost of making one.
These classes set their fields directly. mypy refuses any later assignment, but Python does not.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from functools import cache
from operator import attrgetter
from typing import TYPE_CHECKING, Any, TypeVar, dataclass_transform

_Value = TypeVar("_Value")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def value_class(cls: type[_Value]) -> type[_Value]:
    """Return the class as a hashable dataclass with slots, which frozen dataclasses can extend."""
    made = dataclass(slots=True, unsafe_hash=True)(cls)
    vars(made)["__dataclass_params__"].frozen = True
    for name, method in (("__getstate__", _get_state), ("__setstate__", _set_state)):
        setattr(made, name, method)
    return made


def _get_state(value: Any) -> list[object]:
    """Return what a frozen dataclass pickles, so that processes of two releases can exchange it."""
    return [getattr(value, column.name) for column in fields(value)]


def _set_state(value: Any, state: list[object]) -> None:
    for column, saved in zip(fields(value), state, strict=False):
        object.__setattr__(value, column.name, saved)


@cache
def _reader_of(cls: type) -> Callable[[object], tuple[Any, ...]]:
    return attrgetter(*(column.name for column in fields(cls)))


if TYPE_CHECKING:  # Only for this function does mypy check the names and types of the changes.
    from dataclasses import replace as replace  # noqa: PLC0414 - imported from here
else:

    def replace(value: _Value, /, **changes: object) -> _Value:
        """Return a changed copy of a value with many fields, quicker than `dataclasses.replace`.

        A `__post_init__` would not see the changes.
        """
        copy = type(value)(*_reader_of(type(value))(value))
        for name, changed in changes.items():
            object.__setattr__(copy, name, changed)
        return copy
