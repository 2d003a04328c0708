name: Something does not work
description: What you did, what you saw, what you expected
body:
  - type: textarea
    attributes:
      label: What did you do, and what did you see?
      description: Commands with their whole output. `PQ_DEBUG=1` adds the details of an error.
    validations:
      required: true
  - type: textarea
    attributes:
      label: What did you expect?
  - type: input
    attributes:
      label: Output of `pq version`
    validations:
      required: true
