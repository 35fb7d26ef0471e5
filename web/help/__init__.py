"""The users' guides, which the site serves at `/help`.

Each guide is a Markdown file in the folder `guides`, and can be read in the repository too. To add
a guide, write a file that begins with `# Title`, and add its name to `GUIDE_SUMMARIES` in
`contents`. A guide links only to other guides, as in `costs.md#heading`, and to the site, as in
`/account`. A template links to a guide with the macro in `parts/help.html`.
"""
