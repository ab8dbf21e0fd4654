# mkdocs build --strict writes the site into artifacts/site. The pages stay readable as files.
site_name: FedActors
site_description: Federated learning for hospitals, with secure aggregation and differential privacy
site_dir: artifacts/site
use_directory_urls: false
hooks: [packaging/mkdocs_hooks.py]
validation:
  omitted_files: warn
  anchors: warn
theme:
  name: material
  font: false
  features: [navigation.tabs, navigation.footer, content.code.copy]
markdown_extensions:
  - pymdownx.superfences
  - toc: { permalink: true }
nav:
  - Home: README.md
  - Start:
      - start/install.md
      - start/quick-start.md
  - Researchers:
      - start/private-paper.md
      - start/study.md
      - research/studies.md
      - research/python-and-r.md
      - research/data.md
      - research/profiles.md
      - Statistics:
          - research/statistics.md
          - research/private-statistics.md
          - research/private-survival.md
      - Models:
          - start/tumour-images.md
          - research/training.md
          - research/pytorch.md
          - research/scripts.md
          - research/evaluation.md
          - research/external-validation.md
          - research/accuracy.md
      - research/results.md
      - research/csharp.md
  - Data officers:
      - govern/approval.md
      - govern/policy.md
      - govern/consoles.md
      - govern/regulation.md
  - Operators:
      - deploy/setup.md
      - deploy/datasets.md
      - deploy/containers.md
      - deploy/network.md
      - deploy/membership.md
      - deploy/monitoring.md
      - deploy/backup.md
      - deploy/update.md
      - deploy/troubleshooting.md
      - start/cluster.md
      - deploy/high-availability.md
  - Contributors:
      - contributing.md
      - concepts/architecture.md
  - Samples:
      - samples/README.md
      - samples/private-paper.md
      - samples/cancer-prognosis.md
      - samples/breast-tumour.md
      - samples/skin-lesions.md
      - samples/brain-tumour.md
      - samples/monai-3d.md
      - samples/own-trainer.md
      - samples/stroke.md
      - samples/stroke-trial.md
      - samples/queries.md
      - samples/notebook.md
      - samples/csharp.md
  - Concepts:
      - concepts/secure-aggregation.md
      - concepts/differential-privacy.md
      - concepts/disclosure-control.md
      - concepts/threat-model.md
      - security.md
      - concepts/limits.md
      - concepts/glossary.md
  - Reference:
      - reference/commands.md
      - Settings:
          - reference/settings.md
          - reference/settings/reference.md
          - reference/settings/study.md
          - reference/settings/policy.md
          - reference/settings/dictionary.md
      - reference/errors.md
      - reference/formulas.md
      - reference/trainer-protocol.md
      - reference/formats.md
      - reference/benchmarks.md
      - changelog.md
