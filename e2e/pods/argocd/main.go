// Command argocd runs Argo CD's application controller or its repository server, without the rest of Argo CD's binary.
package main

import (
	"os"

	controller "github.com/argoproj/argo-cd/v3/cmd/argocd-application-controller/commands"
	repositories "github.com/argoproj/argo-cd/v3/cmd/argocd-repo-server/commands"
)

func main() {
	newCommand := controller.NewCommand
	// Argo CD's own binary chooses by this variable too.
	if os.Getenv("ARGOCD_BINARY_NAME") == "argocd-repo-server" {
		newCommand = repositories.NewCommand
	}
	if newCommand().Execute() != nil {
		os.Exit(1)
	}
}
