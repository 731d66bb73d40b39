# Helm values files, read with `valuesPath: confman.values`. The first is the chart's values.yaml.
#
# `spec` is what the API server of Kubernetes 1.34 returns, without null fields, for the template in
# docs/guides/pull-requests.md as both Helm 3.19 and Helm 4.2 render it. `refused` starts the error, which names a file by
# its index. `differs` marks the files that the two render differently.
#
# src/config_set/helm/tests.rs checks the reader against this table, and e2e/tests/e2e/helm_values.rs checks Helm.

# Scalars
- files:
    - 'confman: {values: {a: [yes, no, on, off, Yes, NO, On, OFF, True, FALSE, yEs, tRue, "yes", "y", !!str no]}}'
  spec: {"values": {"a": [true, false, true, false, true, false, true, false, true, false, "yEs", "tRue", "yes", "y", "no"]}}
- files:
    - 'confman: {values: {a: [0755, 089, 0o17, -0x1F, 0b11, 1e3, 1_000, 1.0, 1.10, 1000000, 123456789012, .5, +1, 1., -0, 1e-7]}}'
  spec: {"values": {"a": [493, 89, 15, -31, 3, 1000, 1000, 1, 1.1, 1000000, 123456789012, 0.5, 1, 1, 0, 1e-07]}}
- files: ['confman: {values: {a: [9007199254740991, -9007199254740991, 0.1234567890123456789]}}']
  spec: {"values": {"a": [9007199254740991, -9007199254740991, 0.12345678901234568]}}
- files:
    - 'confman: {values: {a: [12:30, 1:30:00.5, 1.2.3, _1, 1e, =, 30s, 2024-01-01, 2024-1-1, 2024-01-01 10:00:00, 2024-01-01t10:00:00.50+02:00]}}'
  spec: {"values": {"a": ["12:30", "1:30:00.5", "1.2.3", "_1", "1e", "=", "30s", "2024-01-01", "2024-1-1", "2024-01-01 10:00:00", "2024-01-01t10:00:00.50+02:00"]}}
- files:
    - 'confman: {values: {a: ["1e3", "0o17", "1_000", "0755", "~", "null", "", " a ", "<<", "a: b", "#", "---", "{{ x }}", "é\t<&>"]}}'
  spec: {"values": {"a": ["1e3", "0o17", "1_000", "0755", "~", "null", "", " a ", "<<", "a: b", "#", "---", "{{ x }}", "é\t<&>"]}}
- files: ['confman: {values: {a: y}}']
  refused: '0, line 1: Helm reads this letter as a boolean'
- files: ['confman: {values: {a: 9007199254740993}}']
  refused: '0, line 1: Helm rounds'
- files: ['confman: {values: {a: 12345678901234567890}}']
  refused: '0, line 1: Helm rounds'
- files: ['confman: {values: {a: .inf}}']
  refused: '0, line 1: the number is out of range'
- files: ['confman: {values: {a: "hunter2\N"}}']
  refused: '0, line 1: toYaml alters'
- files: ['confman: {values: {a: "hunter2\x7f"}}']
  refused: '0, line 1: toYaml alters'
- files: ['confman: {values: {a: !!binary aGk=}}']
  refused: '0, line 1: invalid YAML: no tag'

# Text
- files:
    - "confman:\n  values:\n    a: |\n      x\n      ---\n    b: |-\n      x\n    c: >\n      x\n      z\n\n      w\n    d: >-\n      x\n      z\n    e: x\n      z\n    f: |+\n      x\n\n"
  spec: {"values": {"a": "x\n---\n", "b": "x", "c": "x z\nw\n", "d": "x z", "e": "x z", "f": "x\n\n"}}
- files: ["\uFEFFconfman:\r\n  values:\r\n    a: |\r\n      x\r\n"]
  spec: {"values": {"a": "x\n"}}
- files: ["confman:\n  values:\n    a: |-\n      x"]
  spec: {"values": {"a": "x"}}
- files: ["confman:\n  values:\n    a: |\n      x"]
  refused: '0, line 4: Helm 3 and Helm 4 read this last line differently'
  differs: true
- files: ["confman:\n  values:\n    a: 1\n", "confman:\n  values:\n    a: >\n      x"]
  refused: '1, line 4: Helm 3 and Helm 4 read this last line differently'
  differs: true

# Keys
- files: ['confman: {values: {a: {404: 1, -1: 2, true: 3, "on": 4, "0755": 5, 1.2.3: 6, 2024-01-01: 7, 12:30: 8}}}']
  spec: {"values": {"a": {"-1": 2, "0755": 5, "1.2.3": 6, "12:30": 8, "2024-01-01": 7, "404": 1, "on": 4, "true": 3}}}
- files: ['confman: {values: {db.host: x, app.yaml: "a: 1\n"}}']
  spec: {"values": {"app.yaml": "a: 1\n", "db.host": "x"}}
- files: ['confman: {values: {on: 1}}']
  refused: '0, line 1: Helm reads this key as a boolean, a number or null'
- files: ['confman: {values: {a: [{x: 1, y: 2}]}}']
  refused: '0, line 1: Helm reads this key as a boolean, a number or null'
- files: ['confman: {values: {a: {0755: 1}}}']
  refused: '0, line 1: Helm reads this key as a boolean, a number or null'
- files: ['confman: {values: {a: {1.10: 1}}}']
  refused: '0, line 1: Helm reads this key as a boolean, a number or null'
- files: ['confman: {values: {a: {~: 1}}}']
  refused: '0, line 1: Helm reads this key as a boolean, a number or null'
- files: ["confman:\n  values:\n    a: 1\n    a: hunter2\n"]
  refused: '0, line 4: a mapping has this key twice'
- files: ["other: {on: y, big: 1e30, none: ~}\nconfman:\n  values:\n    a: 1\n"]
  spec: {"values": {"a": 1}}

# Anchors and merge keys
- files:
    - "base: &base {x: 1, z: {p: 1}}\nconfman: {values: {a: *base, b: {<<: *base, z: {q: 2}}, c: {<<: [{x: 2}, *base]}}}"
  spec: {"values": {"a": {"x": 1, "z": {"p": 1}}, "b": {"x": 1, "z": {"q": 2}}, "c": {"x": 2, "z": {"p": 1}}}}
- files: ["base: &base {on: 1}\nconfman: {values: {a: {<<: *base}}}"]
  refused: '0, line 1: Helm reads this key as a boolean, a number or null'
- files: ['confman: {values: {a: {x: 1, <<: {x: 2}}}}']
  refused: '0, line 1: invalid YAML: << must be'
- files: ['confman: {values: {a: {"<<": {x: 2}}}}']
  refused: '0, line 1: invalid YAML: << must be'

# Merging
- files:
    - "confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n"
    - 'confman: {values: {b: {z: 3}, c: [3], d: 4}}'
    - 'confman: {values: {b: {w: 4}, d: 5}}'
  spec: {"values": {"a": 1, "b": {"w": 4, "x": 1, "z": 3}, "c": [3], "d": 5}}
- files:
    - "confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n"
    - 'confman: {values: {a: {x: 1}, b: 1}}'
  spec: {"values": {"a": {"x": 1}, "b": 1, "c": [1, 2]}}
- files: ["confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n", 'confman: {values: {b: {}}}']
  spec: {"values": {"a": 1, "b": {"x": 1, "z": 2}, "c": [1, 2]}}
- files:
    - "confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n"
    - 'confman: {values: {a: null, b: {x: ~}}}'
  spec: {"values": {"b": {"z": 2}, "c": [1, 2]}}
- files: ["confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n", 'confman: {values: {b: null}}']
  spec: {"values": {"a": 1, "c": [1, 2]}}
- files:
    - "confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n"
    - 'confman: {values: {a: null}}'
    - 'confman: {values: {a: 2}}'
  spec: {"values": {"a": 2, "b": {"x": 1, "z": 2}, "c": [1, 2]}}
- files:
    - "confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n"
    - 'confman: {values: {a: 2}}'
    - 'confman: {values: {a: null}}'
  spec: {"values": {"b": {"x": 1, "z": 2}, "c": [1, 2]}}
- files: ['confman: {values: {a: null}}', 'confman: {values: {a: {x: 1}}}']
  spec: {"values": {"a": {"x": 1}}}
- files: ['confman: {values: {a: ~}}']
  refused: '0, line 1: this null deletes no value'
  differs: true
- files: ['confman: {values: {a: {x: null}}}']
  refused: '0, line 1: this null deletes no value'
  differs: true
- files: ['confman: {values: {a: null}}', 'confman: {values: {a: null}}']
  refused: '1, line 1: this null deletes no value'
  differs: true
- files: ["confman:\n  values:\n    a: 1\n", 'confman: {values: {b: null}}']
  refused: '1, line 1: this null deletes no value'
- files: ["confman:\n  values:\n    a: 1\n", 'confman: {values: {b: 1}}', 'confman: {values: {b: null}}']
  refused: '2, line 1: this null deletes no value'
- files: ["confman:\n  values:\n    a: 1\n", 'confman: {values: {a: {x: null}}}']
  refused: '1, line 1: this null deletes no value'
- files: ['confman: {values: {a: [1, ~]}}']
  refused: '0, line 1: spec.values.a has a null'
- files:
    - "confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n"
    - 'confman: {values: {b: null}}'
    - 'confman: {values: {b: {w: 1}}}'
  refused: '2, line 1: an earlier file removes this mapping'
- files: ["confman:\n  values:\n    a: 1\n    b: {x: 1, z: 2}\n    c: [1, 2]\n", "confman:\n  values: # none\n"]
  refused: '1, line 2: a key without a value'
- files: ['confman: {values: {}}', "confman:\n  values:\n    a: 1\n", "confman:\n  values:\n"]
  refused: '2, line 2: a key without a value'
- files: ["confman:\n  values:\n", "confman:\n  values:\n    a: 1\n"]
  spec: {"values": {"a": 1}}

# Files
- files: ['', "confman:\n  values:\n    a: 1\n", '', "# none\n", "null\n"]
  spec: {"values": {"a": 1}}
- files: ["# first\n--- # only\nconfman:\n  values:\n    a: 1\n---\n"]
  spec: {"values": {"a": 1}}
- files: ["confman:\n  values:\n    a: 1\n---\nconfman:\n  values:\n    b: 2\n"]
  refused: '0, line 5: Helm 3 ignores a second document'
  differs: true
- files: ["---\n---\nconfman:\n  values:\n    a: 1\n"]
  refused: '0, line 3: Helm 3 ignores a second document'
  differs: true
- files: ["%YAML 1.1\n---\nconfman:\n  values:\n    a: 1\n"]
  refused: '0, line 1: Helm 4 cannot read'
  differs: true
- files: ["--- {confman: {values: {a: 1}}}\n"]
  refused: '0, line 1: Helm 4 cannot read'
  differs: true
- files: ["confman:\n  values:\n    a: 1\n", "[]\n"]
  refused: '1, line 1: a values file must be a mapping'
- files: ["confman: [1]\n"]
  refused: '0, line 1: this is not a mapping'
- files: ["confman:\n  values:\n    a: 1\n", "confman:\n  values:\n    a: {{ .Values.a }}\n"]
  refused: '1, line 3: this looks like a Helm template'

# The rest of the spec
- files:
    - 'confman: {prune: true, urgent: true, undoWindow: 1h, values: {a: 1}, jsonValues: {b: "null"}}'
    - 'confman: {urgent: null, autoUndo: yes, standby: null, secretRefs: {c: "vault://shop/db#key"}, binaryValues: {d: iQA=}}'
  spec: {"autoUndo": true, "binaryValues": {"d": "iQA="}, "jsonValues": {"b": "null"}, "prune": true, "secretRefs": {"c": "vault://shop/db#key"}, "undoWindow": "1h", "values": {"a": 1}}
- files: ["confman:\n  values:\n    a: 1\n", "confman:\n  undoWindow: 60\n"]
  refused: '1, line 2: spec.undoWindow must be a period'
