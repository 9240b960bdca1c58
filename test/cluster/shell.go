package cluster

import "github.com/redoubtdb/redoubt/test/testenv"

// Export adds NAME=VALUE pairs to the environment of the machine's later commands.
func (m *Machine) Export(pairs ...string) { m.env = append(m.env, pairs...) }

// Shell runs a script on the machine's Host, in the server's directory, and returns its output. It must succeed.
func (m *Machine) Shell(script string) string {
	m.t.Helper()
	line := m.Host.enter("sh", "-ec", `mkdir -p "$REDOUBT_SERVER_DIR"; cd "$REDOUBT_SERVER_DIR"; `+script)
	return Expect(m.t, 0, testenv.Command{Name: m.Name, Path: line[0], Args: line[1:], Env: m.env})
}
