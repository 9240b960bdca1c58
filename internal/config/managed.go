package config

import (
	"slices"
	"strings"
)

// Owned reports whether the setting belongs to the control plane on a node with managed-parameters. CONFIG SET must not
// change it there: the control plane would act on its own value, and the next primary would not have the new one.
func (s *Setting) Owned() bool {
	return s.In(Runtime) && !s.PerNode && !s.NoEffect && s.Fixed == ""
}

// HowToChange tells the operator of a managed cluster what changes an owned setting.
func (s *Setting) HowToChange(cluster string) string {
	update := "`redoubt cluster update " + cluster
	switch {
	case s.In(Group):
		return "run " + update + " --set " + s.Name + "=VALUE`"
	case s.Name == "maxmemory":
		return "run " + update + " --node-memory SIZE`"
	case s.Name == "requirepass", s.Name == "protected-mode", s.Name == "acl-pubsub-default":
		return "change passwords and permissions with `redoubt user update`"
	case strings.HasPrefix(s.Name, "auto-aof-"):
		return "it takes the snapshots, and `redoubt snapshot create` requests one"
	case s.Name == "tls-cert-file", s.Name == "tls-key-file", s.Name == "tls-auth-clients":
		return "it configures TLS, and `redoubt cluster rotate-ca " + cluster + "` replaces the certificates"
	}
	return "set it in the file of `redoubt agent --node-config`"
}

// Changes reports whether setting text would change the value that CONFIG GET shows as current. The error is Parse's.
func (s *Setting) Changes(current, text string) (bool, error) {
	next, err := s.Kind.Parse(text)
	if err != nil {
		return false, err
	}

	switch s.Kind.name {
	case secret.name:
		// CONFIG GET hides a secret, so only its absence can be compared.
		return current != "" || text != "", nil
	case outputLimits.name:
		// A value may name only some of the classes. Both values are known to parse.
		have, _ := ParseOutputLimits(current)
		want, _ := ParseOutputLimits(text)
		return slices.ContainsFunc(want, func(l OutputLimit) bool { return !slices.Contains(have, l) }), nil
	case interval.name:
		// Its text is kept as it was given.
		was, _ := s.Kind.Parse(current)
		return next.Int != was.Int, nil
	}
	return next.Text != current, nil
}
