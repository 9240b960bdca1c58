package dev

import (
	"github.com/redoubtdb/redoubt/internal/config"
	"github.com/redoubtdb/redoubt/internal/crypto/tlsfiles"
	"github.com/redoubtdb/redoubt/node"
)

// Settings are what each node of the first cluster starts with, unless Config has a field for it.
type Settings struct {
	node.Config // the fields with a setting tag, and Directives

	// TLSFiles are served with Config.TLS. If it is nil, dev issues its own certificates.
	TLSFiles *tlsfiles.Server
}

// Fields says where c stores each setting of dev and of its nodes.
func (c *Config) Fields() config.Fields {
	return config.Join(config.FieldsOf(&c.Settings.Config), config.FieldsOf(c))
}
