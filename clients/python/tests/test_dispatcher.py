from concurrent.futures import BrokenExecutor, Future
from unittest.mock import Mock, patch

import pytest

from mesoctl import NotFoundError, UnavailableError, VerdictError
from mesoctl.pool.dispatcher import Call, Dispatcher
from mesoctl.pool.run import PoolRun

STOPPED = {"verdict": {"state": "failed", "code": "cancelled", "message": "its lease expired", "try": []}, "tasks": []}
EXPIRED = {**STOPPED, "lease_expired": True}


@pytest.fixture
def dispatcher():
    with patch("threading.Thread"), patch("atexit.register"):
        return Dispatcher(Mock(), Mock(), 2, ["python"], b"")


def test_a_pool_that_has_never_reached_a_worker_gives_up_after_a_minute(dispatcher):
    distant = Mock(start=Mock(side_effect=OSError), explain=lambda _: (None, "No route."), stderr=b"")
    for now in (100, 159):
        with patch("time.monotonic", return_value=now):
            assert "No route" in dispatcher._start_worker(distant)
    with patch("time.monotonic", return_value=161), pytest.raises(BrokenExecutor, match="No route"):
        dispatcher._start_worker(distant)


def test_a_worker_that_cannot_start_breaks_the_pool_only_if_none_was_ready(dispatcher):
    bad = Mock(start=Mock(side_effect=OSError), explain=lambda _: (1, "It exited."), stderr=b"disk full")
    with pytest.raises(BrokenExecutor, match="disk full"):
        dispatcher._start_worker(bad)
    dispatcher._serve(Mock(poll=Mock(side_effect=OSError)))
    assert "disk full" in dispatcher._start_worker(bad)


def submit(dispatcher):
    call = Call(Future(), int, (), {}, 0)
    dispatcher.submit(call)
    return call.future


def test_a_queued_call_replaces_a_run_only_if_its_lease_has_expired(dispatcher):
    future = submit(dispatcher)
    with pytest.raises(VerdictError):
        dispatcher._on_report(STOPPED)
    dispatcher._run.replace.assert_not_called()
    dispatcher._on_report(EXPIRED)
    dispatcher._run.replace.assert_called_once()
    assert not future.done()


def test_a_pool_without_calls_starts_no_new_run(dispatcher):
    submit(dispatcher).cancel()
    with patch.object(dispatcher._has_calls, "wait", lambda _: dispatcher.close()):
        dispatcher._on_report(EXPIRED)
    dispatcher._run.replace.assert_not_called()


def test_a_queued_call_is_not_sent_to_a_worker_that_is_gone(dispatcher):
    future = submit(dispatcher)
    session = Mock(poll=Mock(side_effect=OSError), write=Mock(side_effect=OSError), explain=lambda _: (-9, "Killed."))
    session.has_old_token.return_value = False
    dispatcher._serve(session)
    assert not future.running() and not future.done()


def test_a_request_that_outlasts_the_workers_is_repeated(dispatcher):
    def fail(*_, **__):
        dispatcher._sessions.clear()
        dispatcher._needs_check.set()
        raise UnavailableError("The request timed out.")

    dispatcher._sessions.add(Mock())
    dispatcher._api = Mock(get_run=Mock(side_effect=fail))
    with pytest.raises(UnavailableError):
        dispatcher._follow_run()
    assert dispatcher._api.get_run.call_count == 2


def test_a_deleted_job_is_not_created_again():
    with patch("mesoctl.pool.run.submit_run") as submit_run, patch("mesoctl.pool.run.Lease"):
        run = PoolRun(Mock(), {}, has_lease=True)
        run.current.report.side_effect = NotFoundError("The run does not exist.")
        with pytest.raises(NotFoundError):
            run.replace()
    submit_run.assert_called_once()
