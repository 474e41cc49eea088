"""The messages of the scheduler API, as dictionaries. Bytes are base64 text."""

from .generated.mesos import *  # noqa: F403
