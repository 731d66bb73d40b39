#!/usr/bin/env bash
# Installs Argo CD's health checks with the commands of docs/guides/gitops.md, and checks that argocd-cm gains them and
# loses nothing, also in a later upgrade. `argocd_cm.rs` runs it, with the KUBECONFIG of a temporary API server.
set -euo pipefail

: "${KUBECONFIG:?must name a temporary cluster, because this deletes argocd-cm}"
root=$(cd "$(dirname "$0")/../../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
ln -s "$root/manifests" manifests
files=manifests/gitops/argocd
# It fails where Argo CD is installed.
kubectl create namespace argocd

helm() { "$root/e2e/build/helm" "$@"; }

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# Prints the guide's first code block that contains TEXT.
block() {
    awk -v text="$1" '/^```/ { if (inside && index(block, text)) { printf "%s", block; found = 1; exit }
            inside = !inside; block = ""; next }
        { block = block $0 "\n" }
        END { exit !found }' "$root/docs/guides/gitops.md" || fail "the guide has no code block with $1"
}

# Prints the guide's kubectl command for FILE.
command_for() { grep "^kubectl .*$files/$1" "$root/docs/guides/gitops.md" || fail "the guide has no command for $1"; }

# Prints Argo CD's own manifest, in which each RELEASE has another value.
manifest() {
    cat <<YAML
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  namespace: argocd
  labels: {app.kubernetes.io/name: argocd-cm, app.kubernetes.io/part-of: argocd}
data: {url: "https://argocd.example", admin.enabled: "false", release: "$1"}
YAML
}

# Prints a line for each label and key of the ConfigMap that kubectl prints with these arguments.
entries() {
    # shellcheck disable=SC2016 # These are the template's variables.
    kubectl "$@" -o go-template='{{range $k, $v := .metadata.labels}}{{printf "label:%s %q\n" $k $v}}{{end}}
        {{- range $k, $v := .data}}{{printf "%s %q\n" $k $v}}{{end}}'
}

# Fails unless argocd-cm has exactly the entries of Argo CD's RELEASE and of the FILES, of which the last wins.
expect() {
    local release=$1 file
    shift
    {
        manifest "$release" | entries create --dry-run=client --validate=false -f -
        for file; do
            { manifest 0 | sed '/^data:/d' && sed -n '/^data:/,$p' "$files/$file"; } |
                entries create --dry-run=client --validate=false -f -
        done
    } | awk '{ last[$1] = $0 } END { for (key in last) print last[key] }' | sort >expected
    [[ $# -eq 0 || $(grep -c '^resource\.customizations\.health\.confman\.io_.*return' expected) -eq 4 ]] ||
        fail "the files do not have a script for each of the four kinds"
    entries -n argocd get configmap argocd-cm | sed '/^label:app.kubernetes.io\/managed-by "Helm"$/d' | sort >found
    diff expected found | cut -c 1-120 || fail "argocd-cm is not release $release with: $*"
}

remove() { kubectl -n argocd delete configmap argocd-cm; }

for install in apply 'apply --server-side' create; do
    echo "==> kubectl $install"
    read -ra verb <<<"$install"
    manifest 1 | kubectl "${verb[@]}" -f -
    eval "$(command_for health.yaml)"
    expect 1 health.yaml
    eval "$(command_for health-waves.yaml)"
    expect 1 health.yaml health-waves.yaml
    manifest 2 | kubectl apply -f -
    expect 2 health.yaml health-waves.yaml
    manifest 3 | kubectl apply --server-side --force-conflicts -f -
    expect 3 health.yaml health-waves.yaml
    remove
done

echo "==> commands that take a file for the whole ConfigMap"
manifest 1 | kubectl apply -f -
for file in health.yaml health-waves.yaml; do
    grep -qxF "#   $(command_for "$file")" "$files/$file" || fail "the header of $file lacks the guide's command"
    for mistake in apply 'apply --validate=false' 'apply --server-side --field-manager=confman' \
        'apply --server-side --force-conflicts --validate=false' replace 'replace --force --validate=false' delete; do
        read -ra verb <<<"$mistake"
        ! kubectl -n argocd "${verb[@]}" -f "$files/$file" 2>/dev/null || fail "kubectl $mistake accepts $file"
    done
done
expect 1
remove

echo "==> Kustomize"
mkdir overlay
cp "$files"/health*.yaml overlay
patches=$(block 'path: health.yaml')
printf 'resources: [argocd.yaml]\n%s\n' "$patches" >overlay/kustomization.yaml
manifest 1 >overlay/argocd.yaml
kubectl apply -k overlay
expect 1 health.yaml
sed '1d; s/health\.yaml/health-waves.yaml/' <<<"$patches" >>overlay/kustomization.yaml
manifest 2 >overlay/argocd.yaml
kubectl apply -k overlay
expect 2 health.yaml health-waves.yaml
remove

# A stand-in for the argo-cd chart, which also makes a key of each entry of `configs.cm`. Helm prefers a directory to a
# repository of the same name.
mkdir -p argo/argo-cd/templates
echo '{apiVersion: v2, name: argo-cd, version: 1.0.0}' >argo/argo-cd/Chart.yaml
echo 'configs: {cm: {admin.enabled: "false"}}' >argo/argo-cd/values.yaml
{ manifest 0 | sed '/^data:/d' && echo 'data: {{ toJson .Values.configs.cm }}'; } >argo/argo-cd/templates/argocd-cm.yaml
values() { echo "configs: {cm: {url: 'https://argocd.example', release: '$1'}}" >values.yaml; }
commands=$(block 'helm upgrade argocd')
export CHART_VERSION=1.0.0 HELM_MAJOR
for HELM_MAJOR in 3 4; do
    echo "==> Helm $HELM_MAJOR"
    values 1
    helm install argocd argo/argo-cd -n argocd -f values.yaml
    eval "$commands"
    expect 1 health.yaml
    eval "${commands//health.yaml/health-waves.yaml}"
    expect 1 health.yaml health-waves.yaml
    values 2
    helm upgrade argocd argo/argo-cd -n argocd -f values.yaml -f confman-health.yaml -f confman-health-waves.yaml
    expect 2 health.yaml health-waves.yaml
    helm uninstall argocd -n argocd
done
