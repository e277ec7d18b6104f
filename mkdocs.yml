# The site of docs/, made by `make docs`: nothing on it is loaded from elsewhere.
site_name: pve-cluster-bot
site_description: Operate Proxmox VE clusters from Slack, with a second person's approval
site_dir: site
use_directory_urls: false
hooks: [scripts/site.py]

theme:
  name: material
  font: false
  icon: { logo: material/server-network }
  features: [navigation.tabs, navigation.sections, navigation.top, navigation.footer, toc.follow, search.suggest, search.highlight, content.code.copy]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default, primary: blue grey, accent: deep orange, toggle: { icon: material/weather-night, name: Dark } }
    - { media: "(prefers-color-scheme: dark)", scheme: slate, primary: blue grey, accent: deep orange, toggle: { icon: material/weather-sunny, name: Light } }
extra: { generator: false }
extra_css: [site.css]

plugins: [search]
markdown_extensions:
  - admonition
  - tables
  - toc: { permalink: true }
  - pymdownx.highlight
  - pymdownx.superfences

# --strict makes an error of each of these.
not_in_nav: /tests/
validation: { nav: { omitted_files: warn }, links: { anchors: warn, unrecognized_links: warn } }

# What is not in docs/ comes from the project's folder, by scripts/site.py; the decisions follow at the end.
nav:
  - Home: index.md
  - Start:
      - quick-start.md
      - slack.md
      - ssh.md
      - compatibility.md
      - demo.md
  - Use:
      - words.md
      - approvals.md
      - policies.md
      - Home and the watch: watch.md
  - Operate:
      - operating.md
      - monitoring.md
      - configuration.md
      - commands.md
      - audit.md
      - troubleshooting.md
  - How it works:
      - security.md
      - requests.md
      - actions.md
      - run-once.md
      - figures.md
      - architecture.md
  - Project:
      - changelog.md
      - contributing.md
