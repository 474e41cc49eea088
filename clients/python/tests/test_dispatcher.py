from concurrent.futures import BrokenExecutor
from unittest.mock import Mock, patch

import pytest

from mesoctl.pool.dispatcher import Dispatcher


@pytest.fixture
def dispatcher():
    with patch("threading.Thread"), patch("atexit.register"):
        return Dispatcher(Mock(), "run", 2, ["python"], b"")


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
