"""The integer codes under which the `ads` table stores ad formats and preview kinds."""

from ppcfetch.archive.ad import AdFormat, PreviewKind

FORMAT_CODES = {
    AdFormat.UNKNOWN: 0,
    AdFormat.TEXT: 1,
    AdFormat.IMAGE: 2,
    AdFormat.VIDEO: 3,
}
FORMATS_BY_CODE = {code: ad_format for ad_format, code in FORMAT_CODES.items()}

PREVIEW_CODES = {
    PreviewKind.NONE: 0,
    PreviewKind.IMAGE: 1,
    PreviewKind.SCRIPT: 2,
    PreviewKind.PAGE: 3,
}
PREVIEW_KINDS_BY_CODE = {code: kind for kind, code in PREVIEW_CODES.items()}
