"""Run apps, jobs and frameworks on a mesoctl cluster. Start with `connect`."""

from . import mesos, types
from .client import Change, Client, EventStream, Reset, Run, connect
from .errors import (
    ConflictError,
    DeniedError,
    InvalidError,
    MesoctlError,
    NotFoundError,
    OutcomeUnknownError,
    UnavailableError,
    VerdictError,
    WaitTimeoutError,
)
from .events import (
    Disconnected,
    Failure,
    InverseOffer,
    Message,
    Offer,
    OperationUpdate,
    Rescind,
    SchedulerEvent,
    Subscribed,
    Update,
)
from .generated import VERSION
from .offers import Allocation, RemainingResources, command_task
from .scheduler import Scheduler

__version__ = VERSION
__all__ = [
    "Allocation",
    "Change",
    "Client",
    "ConflictError",
    "DeniedError",
    "Disconnected",
    "EventStream",
    "Failure",
    "InvalidError",
    "InverseOffer",
    "MesoctlError",
    "Message",
    "NotFoundError",
    "Offer",
    "OperationUpdate",
    "OutcomeUnknownError",
    "RemainingResources",
    "Rescind",
    "Reset",
    "Run",
    "Scheduler",
    "SchedulerEvent",
    "Subscribed",
    "UnavailableError",
    "Update",
    "VerdictError",
    "WaitTimeoutError",
    "command_task",
    "connect",
    "mesos",
    "types",
]
