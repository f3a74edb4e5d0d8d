apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [10.200.0.1]
clusterDomain: cluster.local
resolvConf: ""
volumePluginDir: /run/volume-plugins
# The cgroups are read-only, so pods' limits aren't enforced.
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: 0
# The tests must pass on a machine with swap, or whose disk is nearly full.
failSwapOn: false
evictionHard: {memory.available: "0%"}
imageGCHighThresholdPercent: 100
localStorageCapacityIsolation: false
