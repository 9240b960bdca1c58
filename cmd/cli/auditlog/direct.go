package auditlog

import (
	"errors"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/connect"
	"github.com/redoubtdb/redoubt/internal/telemetry/audit"
)

// onlyWith annotates a command with the name of the flag without which it modifies nothing.
const onlyWith = "audit-only-with"

// ChangesDataWith declares that a command modifies its target only if a boolean flag is set. It precedes AddDirectFlags.
func ChangesDataWith(cmd *cobra.Command, flag string) {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[onlyWith] = flag
}

// ChangesData reports whether a command can modify its target. With a direct connection, such a command writes its own
// audit events.
func ChangesData(cmd *cobra.Command) bool {
	if cmd.Annotations[onlyWith] != "" {
		return true
	}
	return slices.Contains([]string{"failover", "recover", "repair", "reshard", "restore", "create", "import", "export", "rm", "delete", "remove", "gc", "add", "drain", "undrain", "switchover", "promote", "detach", "finalize"}, cmd.Name())
}

// AddDirectFlags is AddFlags for an operator command, whose stderr is not a log.
func (o *Options) AddDirectFlags(cmd *cobra.Command, set *pflag.FlagSet) {
	if ChangesData(cmd) {
		o.AddFlags(set)
		o.File, set.Lookup("audit-log").DefValue = Off, Off
	}
}

// RunDirect runs work, and records its outcome in the audit log.
func (o *Options) RunDirect(cmd *cobra.Command, conn *connect.Options, work func() error) error {
	if flag := cmd.Annotations[onlyWith]; flag != "" && cmd.Flag(flag).Value.String() != "true" {
		return work()
	}
	l, err := o.Open(cmd, conn, "cli", nil, nil)
	if err != nil {
		return err
	}
	e := audit.Event{Action: "cli", Actor: LocalActor(), Command: commandLine(cmd)}
	if err = work(); err != nil {
		e.Outcome, e.Reason = audit.Failed, redactCredentials(err.Error())
	}
	l.Record(e)
	return errors.Join(err, l.Close())
}

var (
	credentialsInURL = regexp.MustCompile(`://\S*@`)
	secretFlag       = regexp.MustCompile(`pass|secret|token|^match$`) // a pattern is often the name of a key
)

func redactCredentials(text string) string {
	return credentialsInURL.ReplaceAllString(text, "://(secret)@")
}

// commandLine returns the command and its arguments from all sources, without secrets.
func commandLine(cmd *cobra.Command) []string {
	words := strings.Fields(cmd.CommandPath())
	if alias := cmd.CalledAs(); alias != "" {
		words[len(words)-1] = alias // filters on a former name keep matching
	}
	words = append(words, cmd.Flags().Args()...)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if secretFlag.MatchString(f.Name) {
			value = "(secret)"
		}
		words = append(words, "--"+f.Name+"="+value)
	})
	for i := range words {
		words[i] = redactCredentials(words[i])
	}
	return words
}

// LocalActor identifies the local user who runs this process.
func LocalActor() string {
	name := "uid " + strconv.Itoa(os.Getuid())
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	host, _ := os.Hostname()
	if by := os.Getenv("SUDO_USER"); by != "" {
		name = by + " as " + name
	}
	return name + "@" + host
}
