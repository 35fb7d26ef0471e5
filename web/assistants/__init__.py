"""Let an AI assistant answer questions from ppcfetch, through the Model Context Protocol (MCP).

Ada asks her assistant what her client's rivals did last week. The assistant posts a call of the
*tool* `get_list` to `/mcp`, with her API key, and gets a few paragraphs of text to answer from.

A request passes from `views` through `protocol` to `tools`, which names the function of each tool.
Those functions read what the pages and the API read, and use the pages' sentences. They answer in
text rather than JSON, because a model can overlook a flag, but not "at least" before a number.
"""
