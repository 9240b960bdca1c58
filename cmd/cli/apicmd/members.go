package apicmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/managed"
	"github.com/redoubtdb/redoubt/cmd/cli/resource"
	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	apiclient "github.com/redoubtdb/redoubt/control/client"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/jobs/admin"
)

func memberFlags(f *pflag.FlagSet) {
	f.StringSlice("add-user", nil, "users to add; the others stay")
	f.StringSlice("remove-user", nil, "users to remove, which closes their connections; the others stay")
}

// usersInEffect returns the users that an ACL's clusters have. After a change of regions, they can differ from its list.
func usersInEffect(acl *wire.Resource[spec.ACL]) (names []string) {
	s := readReferenceStatus(acl.Status)
	if len(s.EffectiveUsers) == 0 {
		return acl.Spec.UserNames
	}
	if len(s.Clusters) > len(s.EffectiveUsers) {
		names = slices.Clone(acl.Spec.UserNames)
	}
	for _, users := range s.EffectiveUsers {
		names = append(names, users...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// editMembers turns the flags into the complete list, and the inherited users that they override. The update names the
// version that was read, so it cannot drop a user that another client has just added.
func editMembers(cmd *cobra.Command, c *apiclient.Client, now *wire.Resource[spec.ACL], fields map[string]any) error {
	inherited := without(usersInEffect(now), now.Spec.UserNames)
	wanted, complete := fields["user_names"].([]string)
	unwanted := without(inherited, wanted)
	if !complete {
		wanted, _ = fields["add_user"].([]string)
		unwanted, _ = fields["remove_user"].([]string)
	}
	if err := completeMembers(cmd, &now.Spec, inherited, fields); err != nil {
		return err
	}
	names, given := fields["user_names"].([]string)
	effective := readReferenceStatus(now.Status).EffectiveUsers
	if !given || len(effective) == 0 {
		return nil
	}
	for _, name := range inherited {
		if !slices.Contains(wanted, name) {
			continue
		}
		_, err := c.Users.Get(cmd.Context(), name)
		if _, missing := errors.AsType[*apiclient.NotFoundError](err); missing { // it stays inherited
			names, wanted = without(names, []string{name}), without(wanted, []string{name})
		} else if err != nil {
			return err
		}
	}
	fields["user_names"], fields["drop_inherited"] = names, overriddenUsers(effective, wanted, unwanted)
	return nil
}

// overriddenUsers returns the unwanted users, and the wanted ones that a cluster lacks.
func overriddenUsers(effective map[string][]string, wanted, unwanted []string) []string {
	names := append([]string{}, unwanted...)
	for _, users := range effective {
		names = append(names, without(wanted, users)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(others, name) })
}

// completeMembers replaces --add-user and --remove-user with the complete list.
func completeMembers(cmd *cobra.Command, now *spec.ACL, inherited []string, fields map[string]any) error {
	added, adds := fields["add_user"].([]string)
	removed, removes := fields["remove_user"].([]string)
	switch {
	case !adds && !removes:
		return nil
	case fields["user_names"] != nil:
		return usage.Errorf(cmd, "--user-names is the complete list: use either it, or --add-user and --remove-user")
	case adds && len(added) == 0, removes && len(removed) == 0:
		return usage.Errorf(cmd, "--add-user and --remove-user need a user's name")
	}
	for _, name := range removed {
		if slices.Contains(added, name) {
			return usage.Errorf(cmd, "user %s is in both --add-user and --remove-user", name)
		}
		if !slices.Contains(now.UserNames, name) && !slices.Contains(inherited, name) { // a typo must not look like a revoked login
			return fmt.Errorf("user %s in ACL %s: %w", name, now.Name, admin.ErrNotFound)
		}
	}
	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(now.UserNames, added))))
	fields["user_names"] = without(names, removed)
	delete(fields, "add_user")
	delete(fields, "remove_user")
	return nil
}

// createUser creates a user. With --cluster, it also adds the user to that cluster's ACL, or else deletes it again.
func createUser(cmd *cobra.Command, c *apiclient.Client, in wire.UserInput) (made *wire.Resource[wire.User], report func(io.Writer), err error) {
	ctx := cmd.Context()
	if !cmd.Flags().Changed("cluster") {
		made, err = c.Users.Create(ctx, in)
		return made, nil, err
	}
	cluster, err := clusterForUser(cmd, c)
	if err != nil {
		return nil, nil, err
	}
	if in.Authentication != spec.NoPassword && in.Authentication != spec.ByToken && !cmd.Flags().Changed("password-file") {
		password := rand.Text()
		in.Passwords = []wire.Secret{wire.Secret(password)}
		report = func(w io.Writer) {
			managed.PrintLogin(w, cluster.Spec, managed.ReadClusterStatus(cluster), in.Name, password)
		}
	}
	acl := cluster.Spec.ACLName
	made, err = c.Users.Create(ctx, in)
	if refusal, ok := errors.AsType[*apiclient.Error](err); ok && refusal.Type == wire.ProblemExists {
		if in.Name == spec.DefaultUser { // adding it would open the cluster to everybody
			return nil, nil, fmt.Errorf("%w, and needs no password; choose another name, and see --default-user of `redoubt cluster update`", err)
		}
		return nil, nil, fmt.Errorf("%w; to add that user to the cluster, run `redoubt acl update %s --add-user %s`", err, acl, in.Name)
	} else if err != nil {
		return nil, nil, err
	}
	if err = joinACL(cmd, c, acl, in.Name); err == nil {
		return made, report, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 15*time.Second) // also after Ctrl-C
	defer cancel()
	if _, left := c.Users.Delete(ctx, in.Name); left != nil {
		return nil, nil, fmt.Errorf("add the user to ACL %s: %w\nUser %s was created, and could not be deleted again: %v", acl, err, in.Name, left)
	}
	return nil, nil, fmt.Errorf("the user was not created, because ACL %s cannot be updated: %w", acl, err)
}

// clusterForUser reads the cluster that --cluster names.
func clusterForUser(cmd *cobra.Command, c *apiclient.Client) (*wire.Resource[spec.Cluster], error) {
	name := cmd.Flag("cluster").Value.String()
	if err := spec.CheckName(name); err != nil {
		return nil, usage.Errorf(cmd, "--cluster: %w", err)
	}
	cluster, err := c.Clusters.Get(cmd.Context(), name)
	switch {
	case err != nil:
		return nil, err
	case cluster.Spec.Drill:
		return nil, usage.Errorf(nil, "cluster %s is a drill, which has the users of cluster %s", name, cluster.Spec.RestoreFrom)
	case cluster.Spec.ACLName == spec.OpenAccess:
		return nil, usage.Errorf(nil, "cluster %s has the built-in ACL %s, which takes no users. To keep its clients working, first run "+
			"`redoubt acl create %[1]s --user-names default` and `redoubt cluster update %[1]s --acl-name %[1]s`", name, spec.OpenAccess)
	}
	return cluster, nil
}

func joinACL(cmd *cobra.Command, c *apiclient.Client, acl, user string) error {
	now, err := c.ACLs.Get(cmd.Context(), acl)
	if err != nil {
		return err
	}
	fields := map[string]any{"user_names": append(now.Spec.UserNames, user)}
	return resource.Patch(cmd, c.ACLs, acl, now.Version, fields, func(*wire.Resource[spec.ACL]) error { return nil })
}
