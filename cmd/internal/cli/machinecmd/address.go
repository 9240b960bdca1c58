package machinecmd

import "github.com/redoubtdb/redoubt/internal/app/machine/home"

// addressNote warns that URLs are not redundant without a shared address.
func addressNote(s home.State) string {
	if s.Shared.EndpointAddress != "" {
		return ""
	}
	return "No --endpoint-address is set, so a URL names one machine and fails with it.\n" +
		"`redoubt cluster connection NAME` shows how applications use all machines.\n"
}
