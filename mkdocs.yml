# `mkdocs build` makes a site of docs/ in build/site; `mkdocs serve` shows it while you write.
# docs/index.md gives the order of the pages.
site_name: raftbus
site_dir: build/site
strict: true
use_directory_urls: false  # so the site also works from files, without a server
hooks: [cmake/site.py]
theme:
  name: readthedocs
  highlightjs: false  # it would be fetched from another host
