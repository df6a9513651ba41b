site_name: Made with MkDocs
theme:
  name: mkdocs
  highlightjs: false # it would come from another server
extra_css: [style.css]
