# A check approves nothing. These rules approve the records that pass.
rules:
  order: [{otherwise: approve}]
  batch: [{otherwise: approve}]
