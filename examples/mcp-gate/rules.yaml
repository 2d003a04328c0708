# The agent may read files, and write those whose names end in .md.
rules:
  tool-call:
    - when: name in ['read_text_file', 'list_directory', 'list_allowed_directories']
      verdict: approve
    - when: name == 'write_file' && arguments.path.endsWith('.md')
      verdict: approve
    - otherwise: reject
