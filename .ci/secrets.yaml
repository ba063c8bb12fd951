# Trivy skips tests, examples and Markdown by default, and that is where a real key is most likely to be pasted.
disable-allow-rules: [tests, examples, markdown]
rules:
  - id: ringpost-token
    category: Ringpost
    title: Ringpost API or operator token
    severity: HIGH
    keywords: [rp_, rpo_]
    regex: \brpo?_[0-9a-z]{1,64}_[0-9a-z]{1,64}_[0-9a-z]{32}\b
