// Package buildinfo has the versions that this program reports.
package buildinfo

import "runtime/debug"

// RedisVersion is the version of Redis whose commands and replies are spoken.
const RedisVersion = "7.4.0"

// release is set by the linker when scripts/dist builds.
var release string

// Version is the version of this program: the release's, the module's, or the
// revision it was built from.
func Version() string {
	if release != "" {
		return release
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	if v := info.Main.Version; v != "" && v != "(devel)" {
		return v
	}
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= 12 {
			return "devel-" + s.Value[:12]
		}
	}
	return "devel"
}
