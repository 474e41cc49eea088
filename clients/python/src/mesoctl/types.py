"""The types of the native API. At run time, their values are plain dictionaries."""

from .generated.types import *  # noqa: F403
