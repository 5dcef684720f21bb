# This policy lets a worker change only its own pod, and never the pod's spec. The Role in k8s/rbac.yaml cannot
# express that limit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: zk-app-own-label}
spec:
  failurePolicy: Fail # reject the request if the policy cannot be evaluated
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [pods]} # UPDATE includes PATCH
  matchConditions:
    - name: a-worker-asks
      expression: request.userInfo.username == 'system:serviceaccount:' + request.namespace + ':app-service-account'
    # A policy applies to the whole cluster, where other applications may have an account with the same name.
    - name: the-account-is-marked
      expression: authorizer.group('zk-app').resource('own-label').namespace(request.namespace).check('obey').allowed()
  validations:
    # The service account token of a pod contains the pod's name.
    - expression: object.metadata.name == request.userInfo.extra['authentication.kubernetes.io/pod-name'][0]
      message: a worker changes its own pod only
    - expression: object.spec == oldObject.spec
      message: a worker changes its label only
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: zk-app-own-label}
spec:
  policyName: zk-app-own-label
  validationActions: [Deny]
---
# This role grants nothing, because its resource does not exist. It marks the workers' account for the policy, in
# whichever namespace you apply this file.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: obey-own-label}
rules: [{apiGroups: [zk-app], resources: [own-label], verbs: [obey]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: obey-own-label}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: obey-own-label}
subjects: [{kind: ServiceAccount, name: app-service-account}]
