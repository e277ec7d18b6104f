# The documentation site, built by `make docs`. It loads no external resources.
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

# --strict turns these warnings into errors.
validation: { nav: { omitted_files: warn }, links: { anchors: warn, unrecognized_links: warn } }

# scripts/site.py adds the top-level pages and appends the decision records.
nav:
  - Home: index.md
  - Read first:
      - quick-start.md
      - commands/overview.md
      - commands/status.md
      - approvals.md
      - runbooks/patch-day.md
      - runbooks/dead-node.md
  - Set up:
      - demo.md
      - quick-start.md
      - slack.md
      - ssh.md
      - bmc.md
      - compatibility.md
  - Commands:
      - commands/index.md
      - commands/phrases.md
      - commands/times.md
      - commands/overview.md
      - commands/status.md
      - commands/machine.md
      - commands/snooze.md
      - commands/inventory.md
      - commands/backups.md
      - commands/tasks.md
      - commands/daemon.md
      - commands/logs.md
      - commands/run.md
      - commands/guest.md
      - commands/restore.md
      - commands/impact.md
      - commands/recover.md
      - commands/return.md
      - commands/updates.md
      - commands/rollouts.md
      - commands/poweroff.md
      - commands/power.md
      - commands/maintenance.md
      - commands/ha.md
      - commands/certs.md
      - commands/pmxcfs.md
      - commands/corosync.md
      - commands/links.md
      - commands/quorum.md
      - commands/cluster.md
      - commands/remove.md
      - commands/requests.md
      - commands/history.md
      - commands/cli.md
  - Runbooks:
      - runbooks/dead-node.md
      - runbooks/patch-day.md
      - runbooks/lost-quorum.md
      - runbooks/replace-node.md
      - runbooks/save-newer-data.md
      - runbooks/two-nodes.md
      - runbooks/power-off.md
      - runbooks/upgrade-8-to-9.md
  - Use:
      - approvals.md
      - policies.md
      - watch.md
  - Reference:
      - reference/findings.md
      - reference/fencing.md
      - reference/recovery.md
      - reference/placement.md
  - Operate:
      - operating.md
      - backup.md
      - monitoring.md
      - configuration.md
      - audit.md
      - audit-admin.md
      - troubleshooting.md
      - bug-reports.md
  - How it works:
      - security.md
      - audit-format.md
      - benchmarks.md
      - architecture.md
  - Project:
      - changelog.md
      - security-policy.md
      - contributing.md
      - development/reads.md
      - development/changes.md
      - development/subcommands.md
      - development/health-checks.md
      - development/suggestions.md
      - development/node-scripts.md
      - development/open-measures.md
      - development/clock.md
      - development/evidence.md
      - development/releases.md
