package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachStoreListsTheElementsOfOneSet(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			s, err := open(t.TempDir(), true)
			if err != nil && strings.Contains(err.Error(), "requires cgo") {
				t.Skip(err)
			}
			require.NoError(t, err)
			request := func(method, path string) string {
				w := httptest.NewRecorder()
				handler(s).ServeHTTP(w, httptest.NewRequest(method, path, nil))
				require.Equal(t, http.StatusOK, w.Code, w.Body.String())
				return w.Body.String()
			}
			require.Empty(t, request("GET", "/s1"))
			for _, path := range []string{"/s0/1", "/s1/2", "/s1/3", "/s10/4"} {
				request("POST", path)
			}
			require.Equal(t, "2\n3\n", request("GET", "/s1"))
		})
	}
}
