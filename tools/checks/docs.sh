#!/usr/bin/env bash
# Renders the manual (Sources/Manual) and the pages beside the code (Sources/*/*/*.docc) as one static
# site, and checks their links:
#   tools/checks/docs.sh [DIRECTORY]   default: .build/docs
# To read the site, run 'python3 -m http.server --directory .build/docs' and open
# http://localhost:8000/documentation. Exit status 1 if a link leads nowhere or DocC has a warning.
#
# The Swift code is not built. DocC gets an empty symbol graph for each module, so that the module
# has a page. It cannot resolve links to symbols (``Raft/RaftNode``) and renders them as code. This
# script checks instead that the names in such a link are declared in Sources.
set -euo pipefail

usage() { sed -n '2,6s/^# \{0,1\}//p' "${BASH_SOURCE[0]}"; }
case ${1:-} in
  -h | --help) usage && exit 0 ;;
  -*) usage >&2 && exit 64 ;;
esac
[ $# -le 1 ] || { usage >&2 && exit 64; }

fail() {
  printf 'docs: %s\n' "$*" >&2
  exit 1
}
output=$(realpath -m -- "${1:-$(dirname "${BASH_SOURCE[0]}")/../../.build/docs}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
command -v docc >/dev/null ||
  fail "'docc' was not found; it is part of Swift 6.3: https://www.swift.org/install"
if [ -e "$output" ] && [ ! -e "$output/documentation/index.html" ] &&
  [ -n "$(ls -A "$output" 2>&1)" ]; then
  fail "$output contains other files than an earlier site; nothing was changed"
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
problems=$work/problems
: >"$problems"

# copy_of PATH: prints where DocC reads a page or a catalog. The manual becomes a catalog there.
copy_of() { printf '%s' "$work/${1/#Sources\/Manual/Sources/Manual.docc}"; }

# fragment PAGE ANCHOR: prints DocC's name for a heading that is given by its anchor on GitHub.
fragment() {
  awk -v wanted="$2" '
    /^```/ { is_code = !is_code }
    !is_code && /^##+ / {
      sub(/^#+ /, ""); gsub(/`/, ""); slug = tolower($0)
      gsub(/[^[:alnum:] _-]/, "", slug); gsub(/ /, "-", slug)
      if (slug == wanted) { gsub(/[\047"]/, ""); gsub(/ /, "-"); print; found = 1; exit }
    }
    END { exit !found }' "$1"
}

# site_link PAGE TARGET: prints what a relative link becomes in the site: the address of a page, or
# the name of an image, which is copied to the page's catalog.
site_link() {
  local file anchor='' name
  file=$(realpath -m --relative-to=. -- "$(dirname "$1")/${2%%#*}")
  if [[ $2 == '#'* ]]; then file=$1; fi
  [ -e "$file" ] || return 1
  if [[ $2 == *'#'* ]]; then anchor=$(fragment "$file" "${2#*#}") || return 1; fi
  case $file in
    Sources/*.docc/*.md | Sources/Manual/*.md)
      name=$(basename "$file" .md)
      file=${file#Sources/}
      [[ $file == Manual/* ]] || file=${file#*/}
      file=/documentation/${file%%/*}/$name
      printf '%s%s' "${file,,}" "${anchor:+#$anchor}"
      ;;
    *.svg | *.png)
      [[ $1 != Sources/* ]] || cp "$file" "$(dirname "$(copy_of "$1")")"
      basename "$file"
      ;;
    *) [[ $1 != Sources/* ]] ;; # The site has no other files. README.md is not part of it.
  esac
}

# rewrite_links PAGE: replaces the relative links in the copy of a page, and notes the dead ones.
rewrite_links() {
  local page=$1 number target new
  while IFS=: read -r number target; do
    target=${target#']('}
    target=${target%')'}
    case $target in *://* | mailto:*) continue ;; esac
    if ! new=$(site_link "$page" "$target"); then
      printf '%s:%s: the link to %s leads to no page, heading or image\n' "$page" "$number" "$target" >>"$problems"
    elif [ -n "$new" ] && [[ $page == Sources/* ]]; then
      sed -i "${number}s|](${target})|](${new})|" "$(copy_of "$page")"
    fi
  done < <(grep -noE '\]\([^) ]+\)' "$page" || true)
}

# declared: prints the names of all modules and of everything that their code declares.
declared() {
  basename -a Sources/*/*/
  grep -rhoE --include='*.swift' \
    '\b(actor|class|enum|func|let|protocol|struct|typealias|var) +`?[A-Za-z_]\w*' Sources | sed 's/.*[ `]//'
  grep -rhE --include='*.swift' '^ *(indirect )?case [a-z]' Sources | grep -oE '[A-Za-z_]\w*'
}

# check_symbols PAGE...: notes links to symbols whose names are not declared.
check_symbols() {
  local page number link name
  declared | sort -u >"$work/declared"
  while IFS=: read -r page number link; do
    link=${link//\`/}
    link=${link%%(*}
    for name in ${link//\// }; do
      grep -qxF -- "$name" "$work/declared" ||
        printf '%s:%s: nothing is named %s in Sources\n' "$page" "$number" "$name" >>"$problems"
    done
  done < <(grep -noHE '``[^`]+``' "$@")
}

# convert CATALOG: renders the copy of one catalog, and notes DocC's warnings.
convert() {
  local module graph=$work/graphs/$1 file number rest name
  module=$(basename "$1" .docc)
  mkdir -p "$graph"
  printf '{"metadata": {"formatVersion": {"major": 0, "minor": 6, "patch": 0}, "generator": "docs.sh"},
    "module": {"name": "%s", "platform": {}}, "symbols": [], "relationships": []}' "$module" \
    >"$graph/$module.symbols.json"
  docc convert "$(copy_of "$1")" --additional-symbol-graph-dir "$graph" --ide-console-output \
    --fallback-default-module-kind Module --output-path "$work/archives/$module.doccarchive" \
    >"$work/log" 2>&1 || { cat "$work/log" >&2 && fail "docc could not render $1"; }
  while IFS=: read -r file number rest; do
    case $rest in *': warning: '* | *': error: '*) ;; *) continue ;; esac
    file=${file#"$work/"}
    file=${file/Manual.docc/Manual}
    # DocC quotes the first name that it did not find. Links to symbols were checked above.
    name=${rest#*\'}
    name=${name%%\'*}
    if [[ $rest == *"doesn't exist at"* ]] &&
      sed -n "${number}p" "$file" | grep -oE '``[^`]+``' | grep -qF -- "$name"; then continue; fi
    printf '%s:%s:%s\n' "$file" "$number" "$rest" >>"$problems"
  done <"$work/log"
}

catalogs=(Sources/Manual Sources/*/*/*.docc)
mapfile -t pages < <(find "${catalogs[@]}" -name '*.md' | sort)
for catalog in "${catalogs[@]}"; do
  mkdir -p "$work/$(dirname "$catalog")"
  cp -r "$catalog" "$(copy_of "$catalog")"
  # DocC would print the backquotes of code in a heading.
  find "$(copy_of "$catalog")" -name '*.md' -exec sed -i '/^##/s/`//g' {} +
done
for page in README.md "${pages[@]}"; do rewrite_links "$page"; done
check_symbols "${pages[@]}"
mkdir "$work/archives"
for catalog in "${catalogs[@]}"; do convert "$catalog"; done
if [ -s "$problems" ]; then
  cat "$problems" >&2
  fail "$(wc -l <"$problems") problems; the site was not written"
fi

docc merge "$work"/archives/*.doccarchive --synthesized-landing-page-name syncpay \
  --synthesized-landing-page-topics-style list \
  --output-path "$work/site"
rm -rf "$output"
mkdir -p "$(dirname "$output")"
mv "$work/site" "$output"
printf '%s pages: %s\n' "${#pages[@]}" "$output/documentation/index.html"
