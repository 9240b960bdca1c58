# For tests that supply neither a certificate nor a master key.
tls: {enabled: false}
encryption: {enabled: false}
