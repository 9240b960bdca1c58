// Package auditlog opens the audit log that the --audit-* flags describe. It also audits the commands that change a
// cluster without going through a control plane, and removes secrets from their recorded arguments.
package auditlog
