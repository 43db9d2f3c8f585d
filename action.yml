# A step for GitHub workflows: builds and caches the command, or downloads a release, and runs `quorate check`. See docs/how-to/ci.md.
name: quorate check
description: Runs quorate scenario files over many seeds, and fails if an expectation or a check fails.
inputs:
  files:
    description: Scenario files or folders, one on each line.
    default: scenarios
  seeds:
    description: Most seeds for each file, by default what the file sets under [ci].
    default: ""
  base:
    description: >-
      Commit to compare with, such as that of the pull request's base. The action fetches it, builds it with `build`, and runs
      today's experiments with it. The job summary then shows before, after and change.
    default: ""
  build:
    description: Command that builds your code, such as `cargo build`. With `base`, it runs in both commits.
    default: ""
  command:
    description: >-
      For a crate with its own protocols: the relative path of the command that `build` makes, such as target/debug/mine. The action then
      needs no quorate of its own.
    default: ""
  against:
    description: >-
      Instead of `base`: a scenario, a stored result, or a folder with one for each file. A scenario runs with today's build of a crate,
      and so cannot show a change of its code.
    default: ""
  margin:
    description: By how much the main costs and times may exceed those of the base, such as 5%.
    default: ""
  accept-removed:
    description: Scenarios, cases, checks or expectations of the base that are gone on purpose, one name on each line.
    default: ""
  vary:
    description: Keys to vary, one on each line, such as nodes=3,5,9.
    default: ""
  allow-programs:
    description: Set to true to let the scenarios start the programs that they name.
    default: "false"
  junit:
    description: Also write a JUnit report to this file.
    default: ""
  summary:
    description: Also write the summary as Markdown to this file. The job summary always shows it.
    default: ""
  report:
    description: >-
      Also write an HTML page for each failing scenario into this folder, and upload the folder as an artifact.
    default: ""
  artifact:
    description: Name of that artifact. Jobs of one workflow run, also of a matrix, need different names.
    default: quorate-report
  version:
    description: >-
      Release to download, such as 0.1.0. Default: build the version of `uses: …@REF`, which is the only way until there are
      releases to download.
    default: ""
outputs:
  status:
    description: "Exit status of `quorate check`: 0 held, 1 failed, 2 wrong input, 3 undecided, 4 unreadable path or failure of the machine."
    value: ${{ steps.check.outputs.status }}

runs:
  using: composite
  steps:
    - name: Find out which quorate
      id: source
      shell: bash
      env:
        ROOT: ${{ github.action_path }}
        VERSION: ${{ inputs.version }}
        REPOSITORY: ${{ github.action_repository }}
      run: |
        # The key is a digest of all names and contents, so that a moving branch is built again. The build embeds files from many folders.
        source=$(cd "$ROOT" && {
            files=$(find -L . \( -name .git -o -name target \) -prune -o -type f -print | LC_ALL=C sort)
            echo "$files"
            tr '\n' '\0' <<< "$files" | xargs -0 cat
        } | git hash-object --stdin)
        # GitHub does not always set the repository of the action, but its path contains it: …/_actions/OWNER/NAME/REF.
        if [ -z "$REPOSITORY" ]; then
            REPOSITORY=$(sed -n 's|.*[/\\]_actions[/\\]\([^/\\]*\)[/\\]\([^/\\]*\)[/\\].*|\1/\2|p' <<< "$ROOT")
        fi
        {
            echo "key=$source${VERSION:+-$VERSION}"
            echo "repository=${REPOSITORY:-$GITHUB_REPOSITORY}"
            echo "command=${RUNNER_TEMP//\\//}/quorate"
        } >> "$GITHUB_OUTPUT"

    - name: Look for it in the cache
      id: cache
      if: inputs.command == '' && inputs.version == ''
      uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ steps.source.outputs.command }}
        key: quorate-${{ runner.os }}-${{ runner.arch }}-${{ steps.source.outputs.key }}

    - name: Build it
      if: inputs.command == '' && inputs.version == '' && steps.cache.outputs.cache-hit != 'true'
      shell: bash
      # The default toolchain of the calling job stays as it is, and its rust-toolchain file has no effect here.
      working-directory: ${{ github.action_path }}
      env:
        COMMAND: ${{ steps.source.outputs.command }}
        CARGO_TARGET_DIR: ${{ runner.temp }}/quorate-target
      run: |
        rustup toolchain install 1.100 --profile minimal --no-self-update
        cargo +1.100 install --locked --path crates/cli --root "$COMMAND"

    # Saved before the check, so that a failing job has the command in its cache too.
    - name: Keep it
      if: inputs.command == '' && inputs.version == '' && steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ steps.source.outputs.command }}
        key: quorate-${{ runner.os }}-${{ runner.arch }}-${{ steps.source.outputs.key }}

    - name: Download it
      if: inputs.command == '' && inputs.version != ''
      shell: bash
      env:
        COMMAND: ${{ steps.source.outputs.command }}
        REPOSITORY: ${{ steps.source.outputs.repository }}
        VERSION: ${{ inputs.version }}
        SERVER: ${{ github.server_url }}
      run: |
        case "$RUNNER_OS-$RUNNER_ARCH" in
            Linux-X64) target=x86_64-unknown-linux-gnu ;;
            Linux-ARM64) target=aarch64-unknown-linux-gnu ;;
            macOS-X64) target=x86_64-apple-darwin ;;
            macOS-ARM64) target=aarch64-apple-darwin ;;
            Windows-X64) target=x86_64-pc-windows-msvc ;;
            *) echo "::error::no release is made for $RUNNER_OS on $RUNNER_ARCH; leave version out, and it is built"; exit 2 ;;
        esac
        version=${VERSION#v} archive=quorate-${VERSION#v}-$target.tar.gz
        from=$SERVER/$REPOSITORY/releases/download/v$version
        mkdir -p "$COMMAND/bin"
        cd "$COMMAND"
        for file in "$archive" "$archive.sha256"; do
            curl --fail --silent --show-error --location --retry 3 --output "$file" "$from/$file" || {
                echo "::error::there is no $from/$file; leave version out, and the command is built"
                exit 2
            }
        done
        if command -v sha256sum > /dev/null; then sha256sum --check "$archive.sha256"; else shasum -a 256 --check "$archive.sha256"; fi
        tar -xzf "$archive" -C bin

    - name: Look for the build of a crate in the cache
      id: crate
      if: inputs.build != '' && hashFiles('Cargo.toml') != ''
      uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: target
        key: quorate-crate-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('Cargo.toml', 'Cargo.lock') }}

    - name: Check
      id: check
      shell: bash
      env:
        COMMAND: ${{ steps.source.outputs.command }}
        ROOT: ${{ github.action_path }}
        OWN_COMMAND: ${{ inputs.command }}
        BASE: ${{ inputs.base }}
        BUILD: ${{ inputs.build }}
        FILES: ${{ inputs.files }}
        SEEDS: ${{ inputs.seeds }}
        AGAINST: ${{ inputs.against }}
        MARGIN: ${{ inputs.margin }}
        ACCEPT_REMOVED: ${{ inputs.accept-removed }}
        VARY: ${{ inputs.vary }}
        ALLOW_PROGRAMS: ${{ inputs.allow-programs }}
        JUNIT: ${{ inputs.junit }}
        SUMMARY: ${{ inputs.summary }}
        REPORT: ${{ inputs.report }}
      run: |
        # `runs` says what to run, also in the base, and `flags` how to judge and report it.
        runs=() flags=()
        while IFS= read -r file; do
            [ -z "$file" ] || runs+=("$file")
        done <<< "$FILES"
        while IFS= read -r axis; do
            [ -z "$axis" ] || runs+=(--vary "$axis")
        done <<< "${VARY:-}"
        [ -z "$SEEDS" ] || runs+=(--seeds "$SEEDS")
        [ "${ALLOW_PROGRAMS:-}" != true ] || runs+=(--allow-programs)
        [ -z "${AGAINST:-}" ] || flags+=(--against "$AGAINST")
        [ -z "${AGAINST:-}${BASE:-}" ] || [ -z "${MARGIN:-}" ] || flags+=(--margin "$MARGIN")
        while IFS= read -r name; do
            [ -z "${AGAINST:-}${BASE:-}" ] || [ -z "$name" ] || flags+=(--accept-removed "$name")
        done <<< "${ACCEPT_REMOVED:-}"
        [ -z "$JUNIT" ] || flags+=(--junit "$JUNIT")
        [ -z "$SUMMARY" ] || flags+=(--summary "$SUMMARY")
        [ -z "$REPORT" ] || flags+=(--report "$REPORT")
        quorate=${OWN_COMMAND:-$COMMAND/bin/quorate}
        status=0
        if [ -n "${BASE:-}" ] && [ -n "${AGAINST:-}" ]; then
            echo "::error::set either base or against"
            status=2
        elif [ -n "${BASE:-}" ]; then
            git rev-parse --verify --quiet "$BASE^{commit}" > /dev/null || { git fetch --depth 1 origin "$BASE" && BASE=FETCH_HEAD; } || true
            bash "$ROOT/scripts/compare-with-base" --quorate "$quorate" --build "${BUILD:-}" "$BASE" "${runs[@]}" -- ${flags[@]+"${flags[@]}"} || status=$?
        else
            bash -ec "${BUILD:-}"
            "$quorate" --version
            "$quorate" check "${runs[@]}" ${flags[@]+"${flags[@]}"} || status=$?
        fi
        echo "status=$status" >> "$GITHUB_OUTPUT"
        exit "$status"

    # Also after a failed check, but not after a failed build.
    - name: Keep the build of a crate
      if: ${{ !cancelled() && steps.crate.outcome == 'success' && steps.crate.outputs.cache-hit != 'true' && contains(fromJSON('["0", "1", "3"]'), steps.check.outputs.status) }}
      uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: target
        key: ${{ steps.crate.outputs.cache-primary-key }}

    - name: Keep the report
      if: ${{ !cancelled() && inputs.report != '' && steps.check.outputs.status == '1' }}
      uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
      with:
        name: ${{ inputs.artifact }}
        path: ${{ inputs.report }}
