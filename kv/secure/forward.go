package secure

import "time"

// The former names of CAFile and CAKeyFile.
const (
	AuthorityFile    = CAFile
	AuthorityKeyFile = CAKeyFile
)

// Authority is the former name of CA.
type Authority = CA

// NewAuthority is the former name of NewCA.
func NewAuthority(cluster string, now time.Time) (*CA, []byte, error) { return NewCA(cluster, now) }

// OpenAuthority is the former name of OpenCA.
func OpenAuthority(certificate, key []byte) (*CA, error) { return OpenCA(certificate, key) }

// LoadCaller is the former name of LoadClient.
func LoadCaller(dir, tokenFile string) (*Credentials, error) { return LoadClient(dir, tokenFile) }

// Authorities is the former name of TrustedCAs.
func (c *Credentials) Authorities() *Bundle { return c.TrustedCAs() }
