tag: "1"
configMaps: true
greeting: hello-1
# Further manifests, as text.
extra: ""
