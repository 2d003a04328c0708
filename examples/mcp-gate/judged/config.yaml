# One member's policy. The vetoes are its hard limits, and its judge decides on the calls within them.
rules:
  tool-call:
    - when: "!(name in ['read_text_file', 'write_file', 'list_directory', 'list_allowed_directories'])"
      verdict: veto
    - when: name == 'write_file' && !arguments.path.endsWith('.md')
      verdict: veto
tests:
  tool-call: home:tests.jsonl
