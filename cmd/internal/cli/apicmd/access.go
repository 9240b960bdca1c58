package apicmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/internal/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/internal/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/base/textfile"
)

const userHelp = `Creates a user, who can log in to any cluster whose ACL includes that user. The access
string uses Redis ACL rules, such as "on ~app:* +@read". One or two passwords are read
from a file, one per line; only their SHA-256 hashes are stored.

--cluster also adds the user to that cluster's ACL, and so to all clusters that share it.
Without --password-file, it then generates a password and prints the URL once. To undo
this, run "redoubt acl update ACL --remove-user NAME".`

// NewUser returns `redoubt user`.
func NewUser() *cobra.Command {
	cmd := usage.Group("user", "Create, update and delete database users",
		`Manages the users who can log in to clusters. ACLs determine which users each cluster
accepts; see "redoubt acl". The user "default" always exists: on a cluster with the
open-access ACL, it applies to every client that has not logged in.

`+exit.Help)
	r := &resourceCommands[wire.UserInput, wire.User]{
		group: "user", one: "User", a: "a user", many: "users", about: userHelp,
		resources: func(c *apiclient.Client) *apiclient.Resources[wire.UserInput, wire.User] { return c.Users },
		blank:     func(name string) wire.UserInput { return wire.UserInput{Name: name} },
		flags: func(f *pflag.FlagSet) {
			f.String("access-string", "", "the user's permissions, as Redis ACL rules without passwords")
			f.String("authentication", spec.ByPassword, "authentication mode: password or no-password-required")
			f.String("password-file", "", "file with one or two passwords, one per line; - reads standard input")
			markNonFields(f, "password-file")
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		createFlags: func(f *pflag.FlagSet) {
			f.String("cluster", "", "cluster whose ACL gets the user")
			markNonFields(f, "cluster")
		},
		createWith:  createUser,
		extraFields: readPasswords,
		facts:       referenceDetails,
		examples:    []string{`main --access-string 'on ~app:* +@read' --cluster shop`},
		change:      `--access-string 'on ~app:* +@all'`,
		heads:       []string{"NAME", "ACCESS STRING", "AUTHENTICATION", "PASSWORDS", "VERSION", "STATUS"},
		row: func(r *wire.Resource[wire.User]) []string {
			return []string{r.Spec.Name, r.Spec.AccessString, r.Spec.Authentication, strconv.Itoa(r.Spec.PasswordCount), strconv.FormatInt(r.Version, 10), phaseOf(r.Status)}
		},
	}
	cmd.AddCommand(r.commands()...)
	return cmd
}

// referenceStatus is the status of a resource that other resources refer to.
type referenceStatus struct {
	Status   spec.Phase         `json:"status"`
	Clusters []string           `json:"clusters"`
	ACLNames []string           `json:"acl_names"`
	Unread   []spec.UnreadRules `json:"unread"`
	// EffectiveUsers has the users of each cluster in which they are not those of its ACL.
	EffectiveUsers map[string][]string `json:"effective_users"`
}

func readReferenceStatus(status json.RawMessage) (s referenceStatus) {
	_ = json.Unmarshal(status, &s) // skip fields that a newer control plane encodes differently
	return s
}

func phaseOf(status json.RawMessage) string { return string(readReferenceStatus(status).Status) }

// referenceDetails returns a resource's phase and the resources that use it.
func referenceDetails(status json.RawMessage) [][2]string {
	s := readReferenceStatus(status)
	facts := [][2]string{
		{"status", string(s.Status)}, {"in acls", strings.Join(s.ACLNames, ", ")}, {"of clusters", strings.Join(s.Clusters, ", ")},
	}
	for _, cluster := range slices.Sorted(maps.Keys(s.EffectiveUsers)) {
		users := cmp.Or(strings.Join(s.EffectiveUsers[cluster], ", "), "none")
		facts = append(facts, [2]string{"users of " + cluster, users + " (with the other region's changes)"})
	}
	for _, u := range s.Unread {
		facts = append(facts, [2]string{"warning", u.String()})
	}
	return facts
}

// markNonFields marks flags that do not map to a field of the resource.
func markNonFields(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		_ = f.SetAnnotation(name, notAField, []string{}) // it exists
	}
}

func readPasswords(cmd *cobra.Command, fields map[string]any) error {
	file, err := cmd.Flags().GetString("password-file")
	if err != nil || file == "" {
		return err
	}
	var b []byte
	if file == "-" {
		b, err = io.ReadAll(cmd.InOrStdin())
	} else {
		b, err = os.ReadFile(file)
	}
	if err == nil {
		b, err = textfile.Decode(b)
	}
	if err != nil {
		return usage.Errorf(cmd, "--password-file: %w", err)
	}
	passwords := textfile.Lines(b)
	if len(passwords) == 0 {
		return usage.Errorf(cmd, "--password-file: %s contains no password", file)
	}
	fields["passwords"] = passwords
	return nil
}

// NewACL returns `redoubt acl`.
func NewACL() *cobra.Command {
	cmd := usage.Group("acl", "Create, update and delete ACLs (sets of users)",
		`Manages ACLs. An ACL is a set of users, and each cluster has one ACL. The built-in ACL
"open-access" gives every client full access without a password.

`+exit.Help)
	r := &resourceCommands[spec.ACL, spec.ACL]{
		group: "acl", one: "ACL", a: "an ACL", many: "ACLs",
		about:     "Creates an ACL from existing users. A cluster with this ACL accepts only those users.",
		resources: func(c *apiclient.Client) *apiclient.Resources[spec.ACL, spec.ACL] { return c.ACLs },
		blank:     func(name string) spec.ACL { return spec.ACL{Name: name} },
		flags: func(f *pflag.FlagSet) {
			f.StringSlice("user-names", nil, "complete list of the ACL's users; an update removes all others")
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		facts:    referenceDetails,
		examples: []string{"main --user-names alice,bob"}, change: "--add-user carol --remove-user bob",
		updateFlags: memberFlags, edit: editMembers,
		heads: []string{"NAME", "USERS", "VERSION", "STATUS"},
		row: func(r *wire.Resource[spec.ACL]) []string {
			return []string{r.Spec.Name, strings.Join(usersInEffect(r), ", "), strconv.FormatInt(r.Version, 10), phaseOf(r.Status)}
		},
	}
	cmd.AddCommand(r.commands()...)
	return cmd
}

// NewParameterGroup returns `redoubt parameter-group`.
func NewParameterGroup() *cobra.Command {
	cmd := usage.Group("parameter-group", "Create, update and delete parameter groups (cluster settings)",
		`Manages parameter groups. A parameter group is a set of settings, named as in
redis.conf, that any number of clusters can share. The built-in group "default" is
empty.

`+exit.Help)
	r := &resourceCommands[spec.ParameterGroup, spec.ParameterGroup]{
		group: "parameter-group", one: "Parameter group", a: "a parameter group", many: "parameter groups",
		about: "Creates a parameter group. Most settings apply to running nodes; the others trigger a\nrolling restart. The available settings are:\n" +
			wrap(strings.Join(spec.ParameterNames(), " "), 88),
		resources: func(c *apiclient.Client) *apiclient.Resources[spec.ParameterGroup, spec.ParameterGroup] {
			return c.ParameterGroups
		},
		blank: func(name string) spec.ParameterGroup { return spec.ParameterGroup{Name: name} },
		flags: func(f *pflag.FlagSet) {
			f.StringToString("parameters", nil, "settings, as name=value; an update leaves other settings unchanged")
			f.StringSlice("reset", nil, "settings to remove from the group in an update")
			markNonFields(f, "reset")
			f.String("description", "", "free-form description")
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		extraFields: resetParameters,
		facts:       referenceDetails,
		examples:    []string{"main --parameters maxclients=5000,timeout=300"}, change: "--parameters timeout=0 --reset maxclients",
		heads: []string{"NAME", "PARAMETERS", "VERSION", "STATUS"},
		row: func(r *wire.Resource[spec.ParameterGroup]) []string {
			var all []string
			for _, name := range slices.Sorted(maps.Keys(r.Spec.Parameters)) {
				all = append(all, name+"="+r.Spec.Parameters[name])
			}
			return []string{r.Spec.Name, strings.Join(all, ", "), strconv.FormatInt(r.Version, 10), phaseOf(r.Status)}
		},
	}
	cmd.AddCommand(r.commands()...)
	return cmd
}

// resetParameters takes settings out, as null does in a PATCH.
func resetParameters(cmd *cobra.Command, fields map[string]any) error {
	reset, err := cmd.Flags().GetStringSlice("reset")
	if err != nil || len(reset) == 0 {
		return err
	}
	all := map[string]any{}
	if given, ok := fields["parameters"].(map[string]string); ok {
		for k, v := range given {
			all[k] = v
		}
	}
	for _, name := range reset {
		if _, both := all[name]; both {
			return usage.Errorf(cmd, "--reset: %s is also set in --parameters", name)
		}
		all[name] = nil
	}
	fields["parameters"] = all
	return nil
}

// wrap breaks a text into lines.
func wrap(text string, width int) string {
	var b strings.Builder
	at := 0
	for _, word := range strings.Fields(text) {
		switch {
		case at == 0:
		case at+1+len(word) > width:
			b.WriteByte('\n')
			at = 0
		default:
			b.WriteByte(' ')
			at++
		}
		fmt.Fprint(&b, word)
		at += len(word)
	}
	return b.String()
}
