package health

import (
	"regexp"
	"strings"

	"github.com/redoubtdb/redoubt/control/health/condition"
)

// clusterCommand matches the commands that take their cluster as a flag.
var clusterCommand = regexp.MustCompile("`redoubt (status|doctor|verify|snapshot|standby|wal|reshard|failover)\\b[^`]*")

// complete names the cluster and the machine in advice, so that its commands run as they are printed.
func complete(advice, cluster, machine string) string {
	advice = condition.Fill(advice, cluster, machine)
	return clusterCommand.ReplaceAllStringFunc(advice, func(command string) string {
		if cluster == "" || strings.Contains(command, "--cluster") {
			return command
		}
		name, flags, _ := strings.Cut(command, " --")
		return strings.TrimSuffix(name+" --cluster "+cluster+" --"+flags, " --")
	})
}
