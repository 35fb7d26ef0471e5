"""Released names for a frozen dataclass with slots, and for a changed copy of one."""

from dataclasses import dataclass, field, replace
from typing import TypeVar, dataclass_transform

__all__ = ["replace", "value_class"]

_Value = TypeVar("_Value")


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def value_class(cls: type[_Value]) -> type[_Value]:
    """Return the class as a frozen dataclass with slots."""
    return dataclass(frozen=True, slots=True)(cls)
