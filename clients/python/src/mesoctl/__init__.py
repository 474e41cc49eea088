"""Run apps, jobs, frameworks and Python functions on a mesoctl cluster. Start with `connect`."""

from . import mesos, types
from .client import Change, Client, EventStream, Reset, Run, connect
from .errors import (
    ConflictError,
    DeniedError,
    InvalidError,
    MesoctlError,
    NotFoundError,
    OutcomeUnknownError,
    RemoteError,
    UnavailableError,
    VerdictError,
    WaitTimeoutError,
    WorkerLost,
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
from .lease import Lease
from .offers import Allocation, RemainingResources, command_task
from .pool import Pool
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
    "Lease",
    "MesoctlError",
    "Message",
    "NotFoundError",
    "Offer",
    "OperationUpdate",
    "OutcomeUnknownError",
    "Pool",
    "RemainingResources",
    "RemoteError",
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
    "WorkerLost",
    "command_task",
    "connect",
    "mesos",
    "types",
]
