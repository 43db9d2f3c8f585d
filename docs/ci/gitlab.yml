# Copy to .gitlab-ci.yml. The scenario files are in scenarios/ of your repository.
variables:
  QUORATE: https://github.com/OWNER/quorate
  # Replace REF by a commit, so that results change only when you update it.
  QUORATE_REVISION: REF

convergence:
  image: rust:1.100
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  # Without a cache, the command builds in up to 20 minutes, and a crate of your own builds twice.
  timeout: 2h
  cache:
    - key: quorate-$QUORATE_REVISION
      paths: [.quorate/bin]
      when: always
    - key: { files: [Cargo.lock] }    # for a crate of your own
      paths: [target]
      when: always
  before_script:
    # Built once, then taken from the cache.
    - |
      if [ ! -x .quorate/bin/compare-with-base ]; then
        source=$(mktemp -d)
        git clone --quiet "$QUORATE" "$source" && git -C "$source" checkout --quiet "$QUORATE_REVISION"
        cargo install --locked --force --path "$source/crates/cli" --root .quorate
        cp "$source/scripts/compare-with-base" .quorate/bin
      fi
    - export PATH=$PWD/.quorate/bin:$PATH
  script:
    # A merge request is compared with the commit that it would change. For your own code, add options such as --build.
    - |
      reports="--junit quorate.xml --summary quorate.md --report pages"
      if [ -n "${CI_MERGE_REQUEST_DIFF_BASE_SHA:-}" ]; then
        git fetch --quiet origin "$CI_MERGE_REQUEST_DIFF_BASE_SHA"
        compare-with-base "$CI_MERGE_REQUEST_DIFF_BASE_SHA" scenarios -- $reports
      else
        quorate check scenarios $reports
      fi
  artifacts:
    when: always
    reports:
      junit: quorate.xml
    paths: [quorate.md, pages]
