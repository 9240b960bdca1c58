package importer

import (
	"slices"
	"strings"
)

const dialectAdvice = "if your applications use the source's JSON or search commands, the cluster needs the parameter module-dialect valkey"

// hasValkeyModules reports whether a source's JSON or search commands are Valkey's. Those of AWS's services are built in.
func (s *source) hasValkeyModules() bool {
	return s.info.HasModule("json") || strings.HasPrefix(s.info["os"], "Amazon ") ||
		s.info["valkey_version"] != "" && s.info.HasModule("search") && !s.info.HasModule("ReJSON")
}

// adviseOnDialect warns before the copy, while there is time to act, and returns the same as notes for the result.
func (a *attempt) adviseOnDialect() []string {
	if !slices.ContainsFunc(a.sources, (*source).hasValkeyModules) {
		return nil
	}
	a.Logger.Warn(dialectAdvice)
	return []string{dialectAdvice}
}
