package apicmd

import (
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/exit"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

const userHelp = `Creates a user, who can log in to any cluster whose ACL includes that user. The access
string uses Redis ACL rules, such as "on ~app:* +@read". One or two passwords are read
from a file, one per line; only their SHA-256 hashes are stored. With --issuer, --audience
and --subject, the user logs in with an OpenID Connect token instead.

--cluster also adds the user to that cluster's ACL, and so to all clusters that share it.
Without --password-file or --issuer, it then generates a password and prints the URL once.
To undo this, run "redoubt acl update ACL --remove-user NAME".`

// NewUser returns `redoubt user`.
func NewUser() *cobra.Command {
	cmd := usage.Group("user", "Create, update and delete database users",
		`Manages the users who can log in to clusters. ACLs determine which users each cluster
accepts; see "redoubt acl". The user "default" always exists: on a cluster with the
open-access ACL, it applies to every client that has not logged in.

`+exit.Help)
	r := &resource.Kind[wire.UserInput, wire.User]{
		Group: "user", One: "User", WithArticle: "a user", Many: "users", About: userHelp,
		Resources: func(c *apiclient.Client) *apiclient.Resources[wire.UserInput, wire.User] { return c.Users },
		Blank:     func(name string) wire.UserInput { return wire.UserInput{Name: name} },
		Flags: func(f *pflag.FlagSet) {
			f.String("access-string", "", "the user's permissions, as Redis ACL rules without passwords")
			f.String("authentication", spec.ByPassword, "authentication mode: password, oidc or no-password-required")
			f.String("password-file", "", "file with one or two passwords, one per line; - reads standard input")
			resource.MarkNonFields(f, "password-file")
			addTokenFlags(f)
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		CreateFlags: func(f *pflag.FlagSet) {
			f.String("cluster", "", "cluster whose ACL gets the user")
			resource.MarkNonFields(f, "cluster")
		},
		CreateWith:  createUser,
		ExtraFields: readUserFields,
		Facts:       referenceDetails,
		Examples:    []string{`main --access-string 'on ~app:* +@read' --cluster shop`},
		Change:      `--access-string 'on ~app:* +@all'`,
		Heads:       []string{"NAME", "ACCESS STRING", "AUTHENTICATION", "PASSWORDS", "VERSION", "STATUS"},
		Row: func(r *wire.Resource[wire.User]) []string {
			return []string{r.Spec.Name, r.Spec.AccessString, r.Spec.Authentication, strconv.Itoa(r.Spec.PasswordCount), strconv.FormatInt(r.Version, 10), phaseOf(r.Status)}
		},
	}
	cmd.AddCommand(r.Commands()...)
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
	r := &resource.Kind[spec.ACL, spec.ACL]{
		Group: "acl", One: "ACL", WithArticle: "an ACL", Many: "ACLs",
		About:     "Creates an ACL from existing users. A cluster with this ACL accepts only those users.",
		Resources: func(c *apiclient.Client) *apiclient.Resources[spec.ACL, spec.ACL] { return c.ACLs },
		Blank:     func(name string) spec.ACL { return spec.ACL{Name: name} },
		Flags: func(f *pflag.FlagSet) {
			f.StringSlice("user-names", nil, "complete list of the ACL's users; an update removes all others")
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		Facts:    referenceDetails,
		Examples: []string{"main --user-names alice,bob"}, Change: "--add-user carol --remove-user bob",
		UpdateFlags: memberFlags, Edit: editMembers,
		Heads: []string{"NAME", "USERS", "VERSION", "STATUS"},
		Row: func(r *wire.Resource[spec.ACL]) []string {
			return []string{r.Spec.Name, strings.Join(usersInEffect(r), ", "), strconv.FormatInt(r.Version, 10), phaseOf(r.Status)}
		},
	}
	cmd.AddCommand(r.Commands()...)
	return cmd
}

// NewParameterGroup returns `redoubt parameter-group`.
func NewParameterGroup() *cobra.Command {
	cmd := usage.Group("parameter-group", "Create, update and delete parameter groups (cluster settings)",
		`Manages parameter groups. A parameter group is a set of settings, named as in
redis.conf, that any number of clusters can share. The built-in group "default" is
empty.

`+exit.Help)
	r := &resource.Kind[spec.ParameterGroup, spec.ParameterGroup]{
		Group: "parameter-group", One: "Parameter group", WithArticle: "a parameter group", Many: "parameter groups",
		About: "Creates a parameter group. Most settings apply to running nodes; the others trigger a\nrolling restart. The available settings are:\n" +
			resource.Wrap(strings.Join(spec.ParameterNames(), " "), 88),
		Resources: func(c *apiclient.Client) *apiclient.Resources[spec.ParameterGroup, spec.ParameterGroup] {
			return c.ParameterGroups
		},
		Blank: func(name string) spec.ParameterGroup { return spec.ParameterGroup{Name: name} },
		Flags: func(f *pflag.FlagSet) {
			f.StringToString("parameters", nil, "settings, as name=value; an update leaves other settings unchanged")
			f.StringSlice("reset", nil, "settings to remove from the group in an update")
			resource.MarkNonFields(f, "reset")
			f.String("description", "", "free-form description")
			f.StringToString("tags", nil, "tags, as key=value pairs")
		},
		ExtraFields: resetParameters,
		Facts:       referenceDetails,
		Examples:    []string{"main --parameters maxclients=5000,timeout=300"}, Change: "--parameters timeout=0 --reset maxclients",
		Heads: []string{"NAME", "PARAMETERS", "VERSION", "STATUS"},
		Row: func(r *wire.Resource[spec.ParameterGroup]) []string {
			var all []string
			for _, name := range slices.Sorted(maps.Keys(r.Spec.Parameters)) {
				all = append(all, name+"="+r.Spec.Parameters[name])
			}
			return []string{r.Spec.Name, strings.Join(all, ", "), strconv.FormatInt(r.Version, 10), phaseOf(r.Status)}
		},
	}
	cmd.AddCommand(r.Commands()...)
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
