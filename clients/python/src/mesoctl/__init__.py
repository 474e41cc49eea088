"""Run apps, jobs, frameworks and Python functions on a mesoctl cluster. Start with `connect`."""

from . import mesos, types
from .client import Client, connect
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
from .executor_driver import (
    Executor,
    ExecutorEvent,
    ExecutorSubscription,
    Kill,
    Launch,
    SchedulerMessage,
    Task,
    executor,
)
from .generated import VERSION
from .handles import Change, EventStream, Reset, Run
from .lease import Lease
from .offers import Allocation, Needs, RemainingResources, command_task, executor_info, executor_task
from .pool import Pool
from .scheduler import Scheduler
from .store import Entry, Store, StoreLease

__version__ = VERSION
__all__ = [
    "Allocation",
    "Change",
    "Client",
    "ConflictError",
    "DeniedError",
    "Disconnected",
    "Entry",
    "EventStream",
    "Executor",
    "ExecutorEvent",
    "ExecutorSubscription",
    "Failure",
    "InvalidError",
    "InverseOffer",
    "Kill",
    "Launch",
    "Lease",
    "MesoctlError",
    "Message",
    "Needs",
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
    "SchedulerMessage",
    "Store",
    "StoreLease",
    "Subscribed",
    "Task",
    "UnavailableError",
    "Update",
    "VerdictError",
    "WaitTimeoutError",
    "WorkerLost",
    "command_task",
    "connect",
    "executor",
    "executor_info",
    "executor_task",
    "mesos",
    "types",
]
