from concurrent.futures import BrokenExecutor
from unittest.mock import Mock, patch

import pytest

from mesoctl.pool.dispatcher import Dispatcher


def test_a_worker_that_cannot_start_breaks_the_pool_only_if_none_was_ready():
    with patch("threading.Thread"), patch("atexit.register"):
        dispatcher = Dispatcher(Mock(), "run", 2, ["python"], b"")
    bad = Mock(start=Mock(side_effect=OSError), explain=lambda _: (1, "It exited."), stderr=b"disk full")
    with pytest.raises(BrokenExecutor, match="disk full"):
        dispatcher._start_worker(bad)
    dispatcher._serve(Mock(poll=Mock(side_effect=OSError)))
    assert "disk full" in dispatcher._start_worker(bad)
