# Trivy skips tests, examples and Markdown by default, and that is where a real key is most likely to be pasted.
disable-allow-rules: [tests, examples, markdown]
