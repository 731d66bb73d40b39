// The volume provisioner: one directory per PersistentVolumeClaim. It polls plain JSON, since client-go takes minutes to compile.

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

const (
	provisioner   = "confman.io/local-folder"
	provisionedBy = "pv.kubernetes.io/provisioned-by"
	volumesPath   = "/api/v1/persistentvolumes"
)

// Not hostPath: kubelet gives a local volume to the pod's fsGroup.
const volumeManifest = `
apiVersion: v1
kind: PersistentVolume
metadata: {name: %q, annotations: {` + provisionedBy + `: ` + provisioner + `}}
spec:
  local: {path: %q}
  accessModes: %s
  capacity: {storage: %q}
  volumeMode: %q
  storageClassName: %q
  persistentVolumeReclaimPolicy: %q
  claimRef: {apiVersion: v1, kind: PersistentVolumeClaim, namespace: %q, name: %q, uid: %q}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [` + nodeName + `]}]
`

// storageList holds the fields that are read from claims, volumes and storage classes.
type storageList struct {
	Items []struct {
		Metadata struct {
			Name, Namespace, UID, DeletionTimestamp string
			Annotations                             map[string]string
		}
		Spec struct {
			AccessModes                                                             json.RawMessage
			Resources                                                               struct{ Requests map[string]string }
			VolumeName, VolumeMode, StorageClassName, PersistentVolumeReclaimPolicy string
		}
		Status                     struct{ Phase string }
		Provisioner, ReclaimPolicy string
	}
}

// provisionVolumes runs inside the cluster's namespaces: CLUSTER_DIRECTORY
func provisionVolumes(_ options, words []string) error {
	c := &cluster{folder: words[0]}
	c.facts.APIServerPort = insidePort
	api, err := c.client()
	if err != nil {
		return err
	}
	api.http.Transport.(*http.Transport).DisableKeepAlives = false
	for ; ; time.Sleep(500 * time.Millisecond) {
		if err := reconcileVolumes(api, c.path("volumes")); err != nil {
			log.Print(err)
		}
	}
}

func reconcileVolumes(api *client, directory string) (failures error) {
	var claims, volumes, classes storageList
	for path, list := range map[string]*storageList{
		"/api/v1/persistentvolumeclaims": &claims, volumesPath: &volumes, "/apis/storage.k8s.io/v1/storageclasses": &classes,
	} {
		body, err := api.get(path)
		if err = errors.Join(err, json.Unmarshal([]byte(body), list)); err != nil {
			return err
		}
	}
	policies := map[string]string{}
	for _, class := range classes.Items {
		if class.Provisioner == provisioner {
			policies[class.Metadata.Name] = class.ReclaimPolicy
		}
	}
	exists := map[string]bool{}
	for _, volume := range volumes.Items {
		name := volume.Metadata.Name
		exists[name] = true
		ours := volume.Metadata.Annotations[provisionedBy] == provisioner
		if !ours || volume.Status.Phase != "Released" || volume.Spec.PersistentVolumeReclaimPolicy != "Delete" {
			continue
		}
		// Not the path in the object: whoever may edit volumes should not choose what is removed.
		err := os.RemoveAll(filepath.Join(directory, filepath.Base(name)))
		if err == nil {
			_, err = api.send(http.MethodDelete, volumesPath+"/"+name, "")
		}
		failures = errors.Join(failures, err)
	}
	for _, claim := range claims.Items {
		meta, spec := claim.Metadata, claim.Spec
		name := "pvc-" + meta.UID
		policy, ours := policies[spec.StorageClassName]
		if !ours || exists[name] || spec.VolumeName != "" || meta.DeletionTimestamp != "" {
			continue
		}
		path := filepath.Join(directory, name)
		// Chmod undoes the umask: a pod that is not root must be able to write.
		err := errors.Join(os.MkdirAll(path, 0o777), os.Chmod(path, 0o777))
		if err == nil {
			_, err = api.send(http.MethodPost, volumesPath, fmt.Sprintf(volumeManifest, name, path, spec.AccessModes,
				spec.Resources.Requests["storage"], spec.VolumeMode, spec.StorageClassName, policy, meta.Namespace, meta.Name, meta.UID))
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
