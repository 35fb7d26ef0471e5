"""The OCR engine has a process of its own, which ends when idle and starts for the next picture."""

from contextlib import closing

import psutil
import pytest

from ppcfetch.ad_content.model import installed_engines
from ppcfetch.ad_content.reader_process import ReaderProcess
from ppcfetch.errors import PpcFetchError
from tests.support.programs import require
from tests.unit.ad_content.test_screenshots import ADDRESS, DESCRIPTION, HEADLINE, drawn, saved

pytestmark = pytest.mark.proof


def engines():
    running = (one for one in psutil.Process().children() if one.status() != psutil.STATUS_ZOMBIE)
    return [one for one in running if "reader_process" in " ".join(one.cmdline())]


def test_it_ends_when_idle_and_comes_back_also_after_a_picture_has_killed_it():
    require("an OCR engine", found=installed_engines())
    picture = saved(drawn(("Harbour Lamps", "#202124", 14), ADDRESS, HEADLINE, *DESCRIPTION))
    with closing(ReaderProcess(idle_seconds=0)) as reader:
        assert len(engines()) == 1
        reader.close_if_idle()
        assert engines() == []

        with pytest.raises(PpcFetchError, match="the OCR engine ended with code 1"):
            reader.transcribe(b"no picture")
        assert reader.transcribe(picture).text.headline == HEADLINE[0]

        engines()[0].terminate()  # as systemd stops a service: the transcriber decides when
        assert reader.transcribe(picture).text.headline == HEADLINE[0]
    assert engines() == []
