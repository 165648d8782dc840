dependencies:
  - ensemble
