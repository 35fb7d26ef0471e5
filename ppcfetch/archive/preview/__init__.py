"""Downloads ad previews and extracts their text and pictures. All of it is untrusted input.

A *preview* is the script, picture or web page with which the archive shows an ad, such as a text
ad's screenshot. Read `script` first: it picks the parser for each kind of ad.
"""
