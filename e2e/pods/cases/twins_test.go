// Installs the same manifests twice, plain and adopted, and does the same to both while a client asks both Services.
// The adopted twin must fail no request where the plain one fails none, must serve the same after a good release, and
// must not let the deployer succeed where the plain one fails.

package cases

import (
	"testing"
)

// sequence is the cases that run on one pair, in order. Each also runs alone.
type sequence struct {
	name string
	setup
	cases []string
}

func nginxUnder(deployer string) setup {
	return setup{deployer: deployer, program: nginx, replicas: 2, probe: "health"}
}

func small(program program, replicas int, probe string) setup {
	return setup{deployer: "helm4", program: program, replicas: replicas, probe: probe}
}

var valueAndTypo = []string{"restart-value", "restart-typo"}

func basicsAnd(more ...string) []string {
	return append([]string{"port", "value", "typo-checksum"}, more...)
}

var sequences = []sequence{
	{"helm4-template", nginxUnder("helm4"), []string{"port", "value-checksum", "image", "typo-checksum", "twice-template", "hook", "freeze"}},
	{"helm4-file", nginxUnder("helm4"), []string{"value", "typo", "typo-again", "twice-file", "hook-file", "fix-during-bake"}},
	{"helm4-overrides", nginxUnder("helm4"), []string{"hotfix", "kill-switch", "reinstall", "force"}},
	{"helm4-watched", setup{deployer: "helm4", program: traefik, replicas: 2, probe: "route"}, []string{"typo-watched"}},
	{"helm3", nginxUnder("helm3"), basicsAnd("hold-template", "hold-file", "force", "typo-reinstall")},
	{"kustomize", nginxUnder("kustomize"), basicsAnd("workload-first", "removed-key", "diff", "hand-edit")},
	{"flux", nginxUnder("flux"), basicsAnd("typo", "diff")},
	{"helmrelease", nginxUnder("helmrelease"), []string{"port", "value", "typo", "hold-file"}},
	{"argocd", nginxUnder("argocd"), basicsAnd("typo", "diff-without-webhook")},
	{"small-one-probe", small(nginx, 1, "health"), valueAndTypo},
	{"small-one-no-probe", small(nginx, 1, "none"), valueAndTypo},
	{"small-two-probe", small(nginx, 2, "health"), []string{"restart-value", "restart-typo", "discard"}},
	{"small-two-no-probe", small(nginx, 2, "none"), valueAndTypo},
	{"small-pending", small(nginx, 2, "health"), []string{"pending"}},
	{"small-quota", small(nginx, 3, "health"), []string{"quota"}},
	{"small-traefik", small(traefik, 2, "route"), []string{"typo-deadline"}},
}

func TestTwins(t *testing.T) {
	c := connect(t)
	for _, s := range sequences {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			s.run(t, c)
		})
	}
}

// This comes last and runs alone, because all pairs share Confman.
func TestTwinsWithAPartDown(t *testing.T) {
	s := sequence{"helm4-down", nginxUnder("helm4"), []string{"admission", "operator", "nodes"}}
	t.Run(s.name, func(t *testing.T) { s.run(t, connect(t)) })
}

// run installs a pair for the first selected case, and a new one after each failure.
func (s sequence) run(owner *testing.T, c cluster) {
	var p *pair
	hasControllers := false
	for _, name := range s.cases {
		hasPassed := owner.Run(name, func(t *testing.T) {
			if !hasControllers {
				startControllers(&team{T: owner, cluster: c}, s.deployer)
				hasControllers = true
			}
			if p == nil {
				p = installPair(owner, c, s.setup)
			}
			p.reportTo(t)
			defer p.reportTo(owner)
			defer p.describeIfFailed()
			twinCases[name](p)
		})
		if !hasPassed {
			p = nil
		}
	}
}
